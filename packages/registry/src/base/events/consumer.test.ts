// Each wanted event takes effect exactly once and in order, whichever process handles it.

import assert from "node:assert/strict";
import test from "node:test";
import { type Store, type Transaction, transactionBytesMax } from "@sampan/kv/txn";
import { strictStorm } from "@sampan/kv/txn/strict";
import { text } from "../meta/key-formats.ts";
import { runLoops } from "../meta/loop-runner.ts";
import { json, setting, table } from "../meta/table.ts";
import { type MetaWorld, nowMs, repository, withMeta } from "../meta/testing/meta-world.ts";
import {
  consumersOfTable,
  createEventConsumers,
  type EventConsumer,
  type EventConsumersDeps,
} from "./consumer.ts";
import { createCursor, cursors, lowestCursor, readLag } from "./cursors.ts";
import { projectOfEvent } from "./event-index.ts";
import { readEvents } from "./log.ts";
import { createOutbox } from "./outbox.ts";
import { purgeEventsBefore } from "./purge.ts";
import { createSequencer } from "./sequencer.ts";

interface Recorded {
  readonly names: string[];
}

const listOf = (name: string) => setting<Recorded>(name, { name, repair: "delete" });

async function append(transaction: Transaction, list: string, names: readonly string[]) {
  const before = await listOf(list).get(transaction, null);
  listOf(list).put(transaction, null, { names: [...(before?.names ?? []), ...names] });
}

/** Stores the names of deleted repositories, except those that start with "skip". */
function recorder(name: string): EventConsumer {
  return {
    name,
    wants: (event) => event.type === "repository.deleted" && !event.repository.includes("/skip"),
    handle: (transaction, events) =>
      append(
        transaction,
        name,
        events.map((event) => ("repository" in event ? event.repository.slice(8) : event.type)),
      ),
    resynchronise: (transaction) => append(transaction, name, ["resynchronised"]),
  };
}

async function recorded(meta: MetaWorld, name: string): Promise<string[]> {
  return (await meta.read((reader) => listOf(name).get(reader, null)))?.names ?? [];
}

async function emit(meta: MetaWorld, ...names: string[]): Promise<void> {
  await meta.calm.transact(async (transaction) => {
    const outbox = createOutbox(transaction, { actor: "tester", occurredMs: nowMs });
    for (const name of names) {
      outbox.add({
        type: "repository.deleted",
        repository: repository(name.includes("/") ? name : `library/${name}`),
      });
    }
  });
}

/** Starts the sequencer and the consumers of one process, and returns a function that stops them. */
async function start(
  meta: MetaWorld,
  consumers: EventConsumersDeps["consumers"],
  { owner = "one", store = meta.store }: { owner?: string; store?: Store } = {},
): Promise<() => Promise<void>> {
  const stop = new AbortController();
  const loop = createEventConsumers(meta.env, { store, consumers });
  await loop.register(stop.signal);
  const deps = { store: meta.store, onLogged: () => loop.wake() };
  const running = [loop.loop, createSequencer(meta.env, deps, { owner })].map((each) =>
    runLoops(meta.env, [each], stop.signal),
  );
  return async () => {
    stop.abort();
    await Promise.all(running);
  };
}

/** Moves events into the log while no consumer runs. */
async function emitUnconsumed(meta: MetaWorld, ...names: string[]): Promise<void> {
  const stop = await start(meta, []);
  await emit(meta, ...names);
  await meta.env.clock.sleep(5_000);
  await stop();
}

test("a new consumer starts at the end of the log, reacts at once, and resumes after a restart", () =>
  withMeta({}, async (meta) => {
    await emitUnconsumed(meta, "old");
    let stop = await start(meta, [recorder("c")]);
    await emit(meta, "a", "skip", "b");
    await meta.env.clock.sleep(600);
    assert.deepEqual(await recorded(meta, "c"), ["a", "b"]);
    await stop();
    await emitUnconsumed(meta, "c", "d");
    assert.equal(await meta.read((reader) => readLag(reader, "c")), 2);
    stop = await start(meta, [recorder("c")]);
    await meta.env.clock.sleep(600);
    assert.deepEqual(await recorded(meta, "c"), ["a", "b", "c", "d"]);
    await stop();
  }));

test("three processes on a failing store handle each event once, in order", async () => {
  for (const seed of [1, 2, 3]) {
    await withMeta({ seed, rates: strictStorm }, async (meta) => {
      const stops = [];
      for (const owner of ["x", "y", "z"])
        stops.push(await start(meta, [recorder("c")], { owner }));
      const names = Array.from({ length: 260 }, (_, index) => `r${index}`);
      await emit(meta, ...names.slice(0, 230));
      for (const name of names.slice(230)) {
        await meta.env.clock.sleep(300);
        await emit(meta, name, "skip");
      }
      for (let waits = 0; waits < 60 && (await recorded(meta, "c")).length < 260; waits += 1) {
        await meta.env.clock.sleep(2_000);
      }
      await Promise.all(stops.map((stop) => stop()));
      assert.deepEqual((await recorded(meta, "c")).toSorted(), names.toSorted());
      assert.deepEqual((await recorded(meta, "c")).slice(0, 230), names.slice(0, 230));
    });
  }
});

test("a failing handler loses no event and does not delay other consumers", () =>
  withMeta({}, async (meta) => {
    let isBroken = true;
    const failing: EventConsumer = {
      ...recorder("failing"),
      async handle(transaction, events) {
        await recorder("failing").handle(transaction, events);
        if (isBroken) throw new Error("broken");
      },
    };
    const stop = await start(meta, [failing, recorder("healthy")]);
    await emit(meta, "a", "b");
    await meta.env.clock.sleep(5_000);
    assert.deepEqual(await recorded(meta, "failing"), []);
    assert.deepEqual(await recorded(meta, "healthy"), ["a", "b"]);
    isBroken = false;
    await meta.env.clock.sleep(10_000);
    assert.deepEqual(await recorded(meta, "failing"), ["a", "b"]);
    await stop();
  }));

test("a batch that exceeds a transaction is split without a backoff", () =>
  withMeta({}, async (meta) => {
    const large: EventConsumer = {
      ...recorder("large"),
      async handle(transaction, events) {
        const piece = Buffer.alloc(transactionBytesMax / 64);
        for (let n = 0; n < 40 * events.length; n += 1)
          transaction.put(Buffer.from(`~${n}`), piece);
        await recorder("large").handle(transaction, events);
      },
    };
    const stop = await start(meta, [large]);
    await emit(meta, "a", "b", "c");
    await meta.env.clock.sleep(1_000);
    assert.deepEqual(await recorded(meta, "large"), ["a", "b", "c"]);
    await stop();
  }));

test("a purge past the cursor is reported once, also at the end of the log", async () => {
  for (const purged of ["a", "b"]) {
    await withMeta({}, async (meta) => {
      await (await start(meta, [recorder("c")]))();
      await emitUnconsumed(meta, "a", "b");
      const isMeant = (event: object) =>
        "repository" in event && event.repository === `library/${purged}`;
      const purge = { beforeMs: nowMs + 1, dryRun: false, isMeant };
      await purgeEventsBefore(meta.env, meta.calm, purge, new AbortController().signal);
      const stop = await start(meta, [recorder("c")]);
      await meta.env.clock.sleep(10_000);
      assert.deepEqual(await recorded(meta, "c"), ["resynchronised", purged === "a" ? "b" : "a"]);
      await stop();
    });
  }
});

test("a member of a group consumes only while its cursor exists", () =>
  withMeta({}, async (meta) => {
    const stop = await start(meta, [{ list: async () => [recorder("policy")] }]);
    const step = async (name: string) => {
      await emit(meta, name);
      await meta.env.clock.sleep(1_000);
    };
    await step("before");
    await meta.calm.transact((transaction) => createCursor(transaction, "policy"));
    await step("during");
    await meta.calm.transact(async (transaction) => cursors.delete(transaction, "policy"));
    await step("after");
    assert.deepEqual(await recorded(meta, "policy"), ["during"]);
    assert.equal(await meta.read((reader) => readLag(reader, "policy")), null);
    await stop();
  }));

test("unwanted events share a cursor write, and an idle consumer writes nothing", () =>
  withMeta({}, async (meta) => {
    let transactions = 0;
    const store: Store = Object.create(meta.calm, {
      snapshot: { value: () => meta.calm.snapshot() },
      transact: {
        value: (body: (transaction: Transaction) => Promise<unknown>) => {
          transactions += 1;
          return meta.calm.transact(body);
        },
      },
    });
    const stop = await start(meta, [recorder("c")], { store });
    for (let count = 0; count < 20; count += 1) {
      await emit(meta, "skip");
      await meta.env.clock.sleep(250);
    }
    await meta.env.clock.sleep(3_000);
    assert.equal(await meta.read((reader) => readLag(reader, "c")), 0);
    const before = transactions;
    assert.ok(before <= 5, `${before} transactions`);
    await meta.env.clock.sleep(20_000);
    assert.equal(transactions, before);
    await stop();
  }));

test("a damaged cursor stops only its own consumer, also at the start", () =>
  withMeta({}, async (meta) => {
    await meta.calm.transact(async (at) => at.put(cursors.key("damaged"), Buffer.from("{")));
    const stop = await start(meta, [recorder("damaged"), recorder("healthy")]);
    await emit(meta, "a", "skip");
    await meta.env.clock.sleep(5_000);
    assert.deepEqual(await recorded(meta, "damaged"), []);
    assert.deepEqual(await recorded(meta, "healthy"), ["a"]);
    await stop();
  }));

test("a consumer with a damaged cursor counts as having read no event", () =>
  withMeta({}, async (meta) => {
    await meta.calm.transact(async (at) => cursors.put(at, "healthy", { seq: 7 }));
    assert.equal(await meta.read(lowestCursor), 7);
    await meta.calm.transact(async (at) => at.put(cursors.key("damaged"), Buffer.from("{")));
    assert.equal(await meta.read(lowestCursor), 0);
  }));

test("the member of a damaged record waits, and misses neither an event nor a purge", () =>
  withMeta({}, async (meta) => {
    const value = json<{ readonly name: string }>();
    const members = table({
      prefix: "Ssmember-",
      key: text,
      value,
      name: "member",
      repair: "delete",
    });
    await meta.calm.transact(async (transaction) => {
      transaction.put(members.key("p"), Buffer.from("{"));
      await createCursor(transaction, "p");
    });
    await emitUnconsumed(meta, "purged");
    const purge = { dryRun: false, isMeant: () => true };
    await purgeEventsBefore(meta.env, meta.calm, purge, new AbortController().signal);
    const group = consumersOfTable(members, String, ({ name }) => recorder(name));
    const stop = await start(meta, [group, recorder("healthy")]);
    await meta.env.clock.sleep(5_000);
    await emit(meta, "a");
    await meta.env.clock.sleep(5_000);
    assert.deepEqual(await recorded(meta, "healthy"), ["a"]);
    await meta.calm.transact(async (transaction) => members.put(transaction, "p", { name: "p" }));
    await meta.env.clock.sleep(60_000);
    assert.deepEqual(await recorded(meta, "p"), ["resynchronised", "a"]);
    await stop();
  }));

for (const [seed, rates] of [
  [1, undefined],
  [2, strictStorm],
  [3, strictStorm],
] as const) {
  test(`a damaged record delays only its project's events, and loses none (${seed})`, () =>
    withMeta({ seed, ...(rates && { rates }) }, async (meta) => {
      const record = listOf("record-of-damaged");
      const reading: EventConsumer = {
        ...recorder("c"),
        async handle(transaction, events) {
          if (events.some((event) => projectOfEvent(event) === "damaged")) {
            await record.get(transaction, null);
          }
          await recorder("c").handle(transaction, events);
        },
      };
      await meta.calm.transact(async (at) => at.put(record.key(null), Buffer.from("{")));
      const stops = [await start(meta, [reading]), await start(meta, [reading], { owner: "two" })];
      await emit(meta, "a", "damaged/1", "b", "damaged/2");
      await meta.env.clock.sleep(90_000);
      await emit(meta, "damaged/3", "c");
      await meta.env.clock.sleep(90_000);
      assert.deepEqual(await recorded(meta, "c"), ["a", "b", "c"]);
      const { events } = await meta.read((reader) => readEvents(reader, { after: 0, limit: 10 }));
      const first = events.find((event) => projectOfEvent(event) === "damaged");
      assert.equal((await meta.read(lowestCursor)) + 1, first?.seq);

      await meta.calm.transact(async (at) => record.delete(at, null));
      const later = Array.from({ length: 40 }, (_, index) => String(index + 4));
      for (const name of later) {
        await emit(meta, `damaged/${name}`);
        await meta.env.clock.sleep(2_000);
      }
      await meta.env.clock.sleep(120_000);
      await Promise.all(stops.map((stop) => stop()));
      assert.deepEqual(await recorded(meta, "c"), ["a", "b", "c", "1", "2", "3", ...later]);
      assert.equal(await meta.read((reader) => readLag(reader, "c")), 0);
    }));
}

import assert from "node:assert/strict";
import test from "node:test";
import { err, IoError, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { overriding } from "../blobs/overriding.ts";
import { type GroupedWrite, runGrouped, waitingMax } from "./group-commit.ts";
import { failure, type MetaWorld, value, withMeta } from "./testing/meta-world.ts";

const key = Buffer.from("test counter");
const rowKey = (name: string | number) => Buffer.from(`test row ${name}`);
const numbers = (count: number) => Array.from({ length: count }, (_, number) => number);
const readCount = async (reader: Reader) =>
  Number(Buffer.from((await reader.get(key)) ?? "0").toString());

type Write = GroupedWrite<number, { readonly code: string }>;

/** Increments the counter and returns its new value. */
function increment(first: (transaction: Transaction) => unknown = () => {}): Write {
  return {
    key,
    needsKey: () => true,
    contested: () => [],
    weight: 10,
    async body(transaction) {
      const count = (await readCount(transaction)) + 1;
      transaction.put(key, Buffer.from(String(count)));
      await first(transaction);
      return ok(count);
    },
  };
}

/** Returns a store that knows the key as needed. `transact` replaces its transactions after the first. */
async function prepare({ store }: MetaWorld, transact?: Store["transact"]) {
  const seen = { transactions: -1 };
  const watched = overriding(store, {
    transact(fn) {
      seen.transactions += 1;
      return seen.transactions > 0 && transact !== undefined ? transact(fn) : store.transact(fn);
    },
  });
  value(await runGrouped(watched, { ...increment(), body: async () => ok(0) }));
  const runAll = (writes: readonly Write[]) => writes.map((write) => runGrouped(watched, write));
  return { seen, runAll };
}

test("writes that wait share one transaction, in the order of their arrival", () =>
  withMeta({}, async (meta) => {
    const { seen, runAll } = await prepare(meta);
    const results = await Promise.all(runAll(numbers(100).map(() => increment())));
    assert.deepEqual(results.map(value), numbers(101).slice(1));
    assert.ok(seen.transactions <= 2, `${seen.transactions} transactions`);
  }));

test("a member that throws, in its rehearsal or after it, fails alone and writes nothing", () =>
  withMeta({}, async (meta) => {
    const { runAll } = await prepare(meta);
    const thrown = new Error("thrown");
    const always = increment(() => Promise.reject(thrown));
    const afterOthers = increment(async (transaction) => {
      if ((await transaction.get(rowKey("before"))) !== null) throw thrown;
    });
    const before = increment((transaction) => transaction.put(rowKey("before"), key));
    const results = await Promise.allSettled(
      runAll([increment(), always, before, afterOthers, increment()]),
    );
    assert.deepEqual(
      results.map((result) =>
        result.status === "fulfilled" ? value(result.value) : result.reason,
      ),
      [1, thrown, 2, thrown, 3],
    );
    assert.equal(await meta.read(readCount), 3);
  }));

test("members that exceed the size of a transaction together commit separately", () =>
  withMeta({}, async (meta) => {
    const { runAll } = await prepare(meta);
    const large = Buffer.alloc(1_500_000);
    const writes = numbers(5).map((name) =>
      increment((transaction) => transaction.put(rowKey(name), large)),
    );
    assert.deepEqual((await Promise.all(runAll(writes))).map(value), [1, 2, 3, 4, 5]);
  }));

test("members with an exclusive key in common get different timestamps, in order", () =>
  withMeta({}, async (meta) => {
    const { runAll } = await prepare(meta);
    const stamps: bigint[] = [];
    const writes = numbers(4).map((at) => ({
      ...increment(({ startTs }) => (stamps[at] = startTs)),
      exclusive: [rowKey("tag")],
    }));
    assert.deepEqual((await Promise.all(runAll(writes))).map(value), [1, 2, 3, 4]);
    assert.equal(new Set(stamps).size, 4);
  }));

test("a member that conflicts every time does not fail the others", () =>
  withMeta({}, async (meta) => {
    const { calm } = meta;
    let isDoomed = false;
    const { runAll } = await prepare(meta, (fn) =>
      calm.transact(async (transaction) => {
        isDoomed = false;
        const result = await fn(transaction);
        if (isDoomed) await calm.transact(async (other) => other.put(rowKey("fought"), key));
        return result;
      }),
    );
    const doomed = increment((transaction) => {
      isDoomed = true;
      transaction.put(rowKey("fought"), key);
    });
    const results = await Promise.all(
      runAll(numbers(20).map((at) => (at === 9 ? doomed : increment()))),
    );
    assert.deepEqual(results.splice(9, 1).map(failure), ["contended"]);
    assert.deepEqual(results.map(value), numbers(20).slice(1));
  }));

test("after an undetermined commit all run again, and only those that succeeded may be done", () =>
  withMeta({}, async (meta) => {
    const { seen, runAll } = await prepare(meta, async (fn) => {
      // The delay lets all three join the first group.
      await meta.env.clock.sleep(1);
      const outcome = await meta.store.transact(fn);
      return seen.transactions === 1 ? { type: "undetermined" } : outcome;
    });
    const succeeding: Write = {
      ...increment(),
      body: async (_, { mayBeDone }) => ok(Number(mayBeDone)),
    };
    const refused: Write = {
      ...increment(),
      body: async (_, { mayBeDone }) => err({ code: `${mayBeDone}` }),
    };
    assert.deepEqual(await Promise.all(runAll([succeeding, refused, succeeding])), [
      ok(1),
      err({ code: "false" }),
      ok(1),
    ]);
  }));

test("the queue is bounded, and a failing store empties it after two groups", () =>
  withMeta({}, async (meta) => {
    const { seen, runAll } = await prepare(meta, async () => {
      await meta.env.clock.sleep(1_000);
      throw new IoError("unavailable", "no answer");
    });
    const writes = runAll(numbers(waitingMax + 1).map(() => increment()));
    const all = Promise.allSettled(writes);
    assert.deepEqual(await writes.at(-1), err({ code: "contended" }));
    assert.equal(seen.transactions, 1);
    assert.ok((await all).every((result) => result.status === "rejected" || !result.value.ok));
    assert.equal(seen.transactions, 2);
  }));

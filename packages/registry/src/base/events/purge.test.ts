// Purged events are gone, and the rest of the log verifies after any sequence of purges.

import assert from "node:assert/strict";
import { test } from "node:test";
import { strictStorm } from "@sampan/kv/txn/strict";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { deleteProject } from "../../projects/lifecycle/project-removal.store.ts";
import type { ProjectName } from "../core/project-name.ts";
import { runLoops } from "../meta/loop-runner.ts";
import { entriesOf } from "../meta/testing/invariants.ts";
import { type MetaWorld, persist, value, withMeta } from "../meta/testing/meta-world.ts";
import { damageAndRepair } from "../meta/testing/repair.ts";
import type { LogEvent } from "./event.ts";
import { projectStarts } from "./event-index.ts";
import { countLogged, readEvents, verifyEvents } from "./log.ts";
import { type EventPurge, purgeEventsBefore } from "./purge.ts";
import { searchEvents } from "./search.ts";
import { createSequencer } from "./sequencer.ts";
import { chainStart, eventGaps, eventTermRows, loggedEvents, logHead } from "./tables.ts";

const { signal } = new AbortController();

/** Adds one event per second, in sequence order. The log starts with the creation of `library`. */
async function addEvents(meta: MetaWorld, count: number, prefix = "p"): Promise<void> {
  const stop = new AbortController();
  const running = runLoops(
    meta.env,
    [createSequencer(meta.env, { store: meta.calm }, { owner: "t" })],
    stop.signal,
  );
  for (let n = 0; n < count; n += 1) {
    const name = `${prefix}${n}` as ProjectName;
    const nowMs = meta.env.clock.now();
    value(await createProject(meta.calm, { name, public: false, actor: "ann", nowMs }));
    await meta.env.clock.sleep(1_000);
  }
  stop.abort();
  await running;
}

async function purge(meta: MetaWorld, ageS: number, wanted: Partial<EventPurge> = {}) {
  const beforeMs = meta.env.clock.now() - ageS * 1_000;
  const all = { beforeMs, dryRun: false, isMeant: () => true, ...wanted };
  return (await purgeEventsBefore(meta.env, meta.store, all, signal)).purged;
}

const eventsOf = async ({ read }: MetaWorld): Promise<readonly LogEvent[]> =>
  (await read((reader) => readEvents(reader, { after: 0, limit: 1_000 }))).events;

async function checkChain(meta: MetaWorld, limit = 3): Promise<string> {
  for (let link = chainStart; ;) {
    const check = await meta.read((reader) => verifyEvents(reader, link, limit));
    if (check.type === "broken") return `broken at ${check.seq}`;
    if (check.done) return `intact to ${check.last.seq}`;
    link = check.last;
  }
}

test("events before a moment go, and the rest can be verified", () =>
  withMeta({}, async (meta) => {
    await addEvents(meta, 20);
    assert.equal(await purge(meta, 5.5, { dryRun: true }), 16);
    assert.equal((await eventsOf(meta)).length, 21);
    assert.equal(await purge(meta, 5.5), 16);
    assert.deepEqual(
      (await eventsOf(meta)).map(({ seq }) => seq),
      [17, 18, 19, 20, 21],
    );
    assert.equal(await checkChain(meta), "intact to 21");
    assert.equal(await purge(meta, 0), 5);
    assert.equal(await checkChain(meta), "intact to 21");
    await addEvents(meta, 2, "later");
    assert.equal(await checkChain(meta), "intact to 23");
    const terms = await meta.read((reader) => entriesOf(reader, eventTermRows.prefix));
    assert.equal(terms.length, 2 * 4, "no word leads to what is gone");
  }));

for (const rates of [undefined, strictStorm]) {
  test(`holes of any form leave a chain that is whole${rates ? ", on a failing store" : ""}`, () =>
    withMeta(rates === undefined ? {} : { rates }, async (meta) => {
      await addEvents(meta, 40);
      const { random } = meta.env;
      for (let round = 0; round < 8; round += 1) {
        const chosen = new Set(Array.from({ length: 8 }, () => 1 + random.int(41)));
        const isMeant = ({ seq }: LogEvent) => chosen.has(seq);
        const before = await eventsOf(meta);
        await purge(meta, 0, { isMeant });
        const left = before.filter((event) => !isMeant(event));
        assert.deepEqual(await eventsOf(meta), left);
        const everything = { terms: [], fromMs: null, toMs: null, holds: null, before: null };
        const page = { ...everything, skip: round, limit: 5 };
        const { events, total } = await meta.read((reader) => searchEvents(reader, page));
        assert.deepEqual([events, total], [left.toReversed().slice(round, round + 5), left.length]);
        assert.equal(await checkChain(meta), "intact to 41");
      }
      await purge(meta, 0);
      const gaps = await meta.read((reader) => entriesOf(reader, eventGaps.prefix));
      assert.equal(gaps.length, 1, "neighbours are one gap");
      assert.equal(await checkChain(meta), "intact to 41");
    }));
}

test("a hole that no purge has made shows", () =>
  withMeta({}, async (meta) => {
    await addEvents(meta, 10);
    await purge(meta, 5.5);
    const change = (key: Uint8Array) =>
      persist(async () => {
        await meta.calm.transact(async (transaction) => transaction.delete(key));
        return { ok: true, value: null } as const;
      });
    await change(loggedEvents.key(9));
    assert.equal(await checkChain(meta), "broken at 9");
    await change(eventGaps.key(6));
    assert.equal(await checkChain(meta), "broken at 1");
  }));

test("the start of a reused project name's log goes with the last event before it", () =>
  withMeta({}, async (meta) => {
    await addEvents(meta, 1);
    value(await deleteProject(meta.env, meta.calm, { name: "p0" as ProjectName, actor: "ann" }));
    await addEvents(meta, 1);
    const starts = () => meta.read((reader) => entriesOf(reader, projectStarts.prefix));
    await purge(meta, 0, { isMeant: ({ type }) => type === "project.deleted" });
    assert.equal((await starts()).length, 1);
    await purge(meta, 0, { isMeant: ({ seq }) => seq === 2 });
    assert.deepEqual(await starts(), []);
  }));

test("a repaired event counts as lost, and a repaired head continues the chain", () =>
  withMeta({}, async (meta) => {
    await addEvents(meta, 4);
    await damageAndRepair(meta.calm, loggedEvents.key(3), 0);
    assert.equal(await meta.read((reader) => countLogged(reader, 0, 5)), 4);
    await damageAndRepair(meta.calm, logHead.key(null), 0);
    assert.equal(await checkChain(meta), "intact to 5");
    await purge(meta, 0);
    await damageAndRepair(meta.calm, logHead.key(null), 0);
    await damageAndRepair(meta.calm, eventGaps.key(5), 0);
    await addEvents(meta, 1, "later");
    assert.equal(await checkChain(meta), "intact to 6");
  }));

import { equal } from "node:assert/strict";
import { test } from "node:test";
import { mayBeBehindReplica } from "../../content/tags/tag-versions.ts";
import { withMeta } from "../../meta/testing/meta-world.ts";
import { checkIn } from "./counters.store.ts";

for (const isClean of [true, false]) {
  test(`a replica ${isClean ? "is not ahead after a stop" : "may be ahead after a crash"}`, () =>
    withMeta({}, async ({ calm, read }) => {
      const start = (instance: string, nowMs: number) => {
        const record = { instance, process: instance, writes: 0, request: 0 };
        return checkIn(calm, { record, nowMs, writesBefore: null, dropped: null, isLast: isClean });
      };
      await start("first", 1_000);
      await start("second", 3_000);
      await start("late-clock", 0);
      equal(await read((reader) => mayBeBehindReplica(reader, 2_000)), !isClean);
      equal(await read((reader) => mayBeBehindReplica(reader, 4_000)), false);
    }));
}

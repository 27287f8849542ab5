import assert from "node:assert/strict";
import { test } from "node:test";
import { type Excuse, exceededCeilings } from "./ceilings.ts";

const excuse: Excuse = "a DATE has a clock without chunks";

test("an excuse fails the run above its own ceiling, although the others are unused", () => {
  assert.deepEqual(exceededCeilings(new Map([[excuse, 14]]), 100_000), []);
  assert.deepEqual(exceededCeilings(new Map([[excuse, 15]]), 100_000), [
    `"${excuse}" excuses 15 queries; the ceiling is 14`,
  ]);
});

test("a shorter run has lower ceilings, also for queries that fail both ways", () => {
  const counts = new Map([
    ["same", 1_800],
    ["both fail", 200],
  ]);
  assert.deepEqual(exceededCeilings(counts, 100_000), []);
  assert.match(exceededCeilings(counts, 2_000).join(), /^"both fail" excuses 200 queries[^,]*$/);
});

test("the replay of one excused query passes", () => {
  assert.deepEqual(exceededCeilings(new Map([[excuse, 1]]), 1), []);
});

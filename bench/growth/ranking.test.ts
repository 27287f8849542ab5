import assert from "node:assert/strict";
import { test } from "node:test";
import type { Cost } from "./call.ts";
import { excessMax, excessOf, type Measured, rank } from "./ranking.ts";

const small: Cost = { cpuMs: 10, requests: 1, reads: 100, keys: 100, resultSize: 100 };

function grown(name: string, large: Partial<Cost>): Measured {
  return { name, isBulk: false, small, large: { ...small, ...large } };
}

test("a call grows faster than its result only if the result does not keep up", () => {
  const calls = [
    grown("reads everything", { keys: 1_000 }),
    grown("returns everything", { keys: 1_000, resultSize: 1_000 }),
    grown("sends one more request", { requests: 2 }),
  ];
  assert.deepEqual(
    calls.map((call) => excessOf(call) > excessMax),
    [true, false, false],
  );
});

test("the ranking combines CPU time, requests and growth", () => {
  const large = { cpuMs: 100, reads: 1_000 };
  const calls = [
    grown("constant", {}),
    grown("in proportion", { ...large, resultSize: 1_000 }),
    grown("out of proportion", large),
  ];
  assert.deepEqual(
    rank(calls).map(({ name }) => name),
    ["out of proportion", "in proportion", "constant"],
  );
});

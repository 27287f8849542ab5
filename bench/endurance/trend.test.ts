// The verdict on typical shapes of growth.

import assert from "node:assert/strict";
import { test } from "node:test";
import { trendsOf } from "./trend.ts";

const shapes: readonly [string, (at: number) => number, boolean][] = [
  ["a cache that fills in the first half", (at) => Math.min(at, 40), true],
  ["a spike in the last sample", (at) => (at === 99 ? 200 : 100), true],
  ["a step of exactly 5%", (at) => (at < 70 ? 100 : 105), true],
  ["a step of 6%", (at) => (at < 70 ? 100 : 106), false],
  ["a steady leak of just over 5% in each half", (at) => 940 + at, false],
  ["a figure that was not measured", () => Number.NaN, false],
];

for (const [name, valueAt, isLevel] of shapes) {
  test(`${name} ${isLevel ? "passes" : "fails"}`, () => {
    const samples = Array.from({ length: 100 }, (_, at) => valueAt(at)).map((value) => ({
      heapBytes: value,
      rssBytes: value,
      descriptors: value,
      storedBytes: value,
      cpuSeconds: 0,
    }));
    assert.deepEqual(
      trendsOf(samples).map((trend) => trend.isLevel),
      [isLevel, isLevel, isLevel, null],
    );
  });
}

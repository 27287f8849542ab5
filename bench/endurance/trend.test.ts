// The verdict on typical shapes of growth.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Measure, measures, trendsOf, type Usage } from "./trend.ts";

const MB = 1e6;
const requestsPerMinute = 250;
const steady = {
  heapBytes: 30 * MB,
  bufferBytes: 4 * MB,
  nativeBytes: 12 * MB,
  otherBytes: 14 * MB,
  rssBytes: 60 * MB,
  descriptors: 60,
};
const leakOf = (bytes: number) => (minute: number) => bytes * requestsPerMinute * minute;

const shapes: readonly [string, Measure, (minute: number) => number, boolean][] = [
  ["a cache that fills during the warm-up", "heapBytes", (at) => Math.min(at, 15) * MB, true],
  [
    "two modules that load late",
    "heapBytes",
    (at) => (Number(at > 22) + Number(at > 33)) * MB,
    true,
  ],
  ["a spike in the last sample", "heapBytes", (at) => (at === 45 ? 100 * MB : 0), true],
  ["a sawtooth", "otherBytes", (at) => ((at - 0.5) % 25) * MB * Number(at < 40.5), true],
  ["a leak of 110 bytes for each request", "heapBytes", leakOf(110), true],
  ["a leak of 130 bytes for each request", "heapBytes", leakOf(130), false],
  ["a leak of 190 bytes for each request", "nativeBytes", leakOf(190), false],
  ["a leak of 500 bytes for each request", "bufferBytes", leakOf(500), false],
  ["a leak under a sawtooth", "nativeBytes", (at) => leakOf(300)(at) + (at % 2.5) * MB, false],
  [
    "a table that doubles as it leaks",
    "heapBytes",
    (at) => leakOf(130)(at) + Number(at > 30) * MB,
    false,
  ],
  ["a leak of a megabyte every five minutes", "otherBytes", (at) => Math.floor(at / 5) * MB, false],
  ["a leak of one every five minutes", "descriptors", (at) => Math.floor(at / 5), false],
  ["a figure that was not measured", "nativeBytes", () => Number.NaN, false],
];

for (const [name, measure, growthAt, isLevel] of shapes) {
  test(`${measure}: ${name} ${isLevel ? "passes" : "fails"}`, () => {
    const samples = samplesOf(45, (minute) => ({ [measure]: steady[measure] + growthAt(minute) }));
    assert.deepEqual(failuresOf(samples), isLevel ? [] : [measure]);
  });
}

test("a run that is too short to judge fails", () => {
  assert.equal(failuresOf(samplesOf(1, () => ({}))).length, measures.length);
});

function samplesOf(minutes: number, changeAt: (minute: number) => Partial<Usage>): Usage[] {
  return Array.from({ length: 2 * minutes }, (_, at) => (at + 1) / 2).map((minute) => ({
    ...steady,
    atSeconds: 60 * minute,
    ...changeAt(minute),
  }));
}

function failuresOf(samples: readonly Usage[]): Measure[] {
  return trendsOf(samples)
    .filter((trend) => !trend.isLevel)
    .map((trend) => trend.measure);
}

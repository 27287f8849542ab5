import assert from "node:assert/strict";
import { test } from "node:test";
import { type PartSizing, partBytes, partBytesMin, partsInFlightMax, partsMax } from "./parts.ts";

const MiB = 1024 ** 2;
const GiB = 1024 ** 3;

function sizes(sizing: Partial<PartSizing>): number[] {
  return Array.from({ length: partsMax }, (_, index) =>
    partBytes(index + 1, { configuredBytes: null, firstBytes: null, ...sizing }),
  );
}

test("by default a blob can have 546 GiB", () => {
  const total = sizes({}).reduce((sum, bytes) => sum + bytes);
  assert.equal(Math.floor(total / GiB), 546);
});

test("by default the parts of the first 39 GiB are equal and as small as S3 allows", () => {
  const equal = sizes({}).findIndex((bytes) => bytes !== partBytesMin);
  assert.equal(Math.floor((equal * partBytesMin) / GiB), 39);
});

test("with a configured size all parts are equal", () => {
  assert.deepEqual(new Set(sizes({ configuredBytes: 16 * MiB })), new Set([16 * MiB]));
});

test("an upload keeps the size of its first part if the setting changes", () => {
  const changed = sizes({ configuredBytes: 16 * MiB, firstBytes: 8 * MiB });
  assert.deepEqual(new Set(changed), new Set([8 * MiB]));
});

test("an upload has 20 MiB in flight, or one larger part", () => {
  assert.deepEqual(
    [5, 16, 320].map((size) => partsInFlightMax(size * MiB)),
    [4, 1, 1],
  );
});

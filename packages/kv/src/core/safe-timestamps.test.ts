import assert from "node:assert/strict";
import { test } from "node:test";
import type { Region } from "./region/region.ts";
import { SafeTimestamps } from "./safe-timestamps.ts";

/** `range` is such as "a-m", or "m-" for no end. */
function region(id: number, range: string, version: number): Region {
  const [start = "", end = ""] = range.split("-");
  const keys = { startKey: Buffer.from(start), endKey: end === "" ? null : Buffer.from(end) };
  return { id, ...keys, epoch: { confVersion: 1, version }, peers: [] };
}

/** Region 1 is safe at 10 and region 2 at 20. */
function twoRegions(): SafeTimestamps {
  const safe = new SafeTimestamps();
  safe.setRegions([region(1, "a-m", 2), region(2, "m-", 2)], 0, true);
  safe.add({ regionId: 1, version: 2, index: 5, timestamp: 10n }, 5);
  safe.add({ regionId: 2, version: 2, index: 5, timestamp: 20n }, 5);
  return safe;
}

const changes: readonly (readonly [string, readonly Region[], readonly bigint[]])[] = [
  ["a split", [region(3, "m-p", 3), region(2, "p-", 3)], [20n, 20n]],
  ["a merge", [region(2, "a-", 3)], [10n]],
  ["a merge with keys from another store", [region(2, "-", 3)], [0n]],
  ["an older region with the same keys", [region(3, "a-m", 1)], [0n]],
];

for (const [name, regions, expected] of changes) {
  test(`the safe timestamps after ${name}`, () => {
    const safe = twoRegions();
    safe.setRegions(regions, 0, false);
    assert.deepEqual(
      regions.map(({ id }) => safe.of(id, 5)),
      expected,
    );
  });
}

test("a promise about another epoch version is ignored", () => {
  const safe = twoRegions();
  safe.add({ regionId: 2, version: 2, index: 7, timestamp: 30n }, 5);
  safe.setRegions([region(2, "a-", 3)], 0, false);
  assert.equal(safe.of(2, 7), 10n);
});

test("a replica that is always behind still advances", () => {
  const safe = twoRegions();
  for (let index = 6; index < 100; index += 1) {
    safe.add({ regionId: 1, version: 2, index, timestamp: BigInt(10 * index) }, index - 20);
  }
  assert.ok(safe.of(1, 79) > 500n && safe.of(1, 79) <= 790n);
});

test("only a region that may have been restored gets a new mark", () => {
  const safe = twoRegions();
  const kept = region(1, "a-m", 3);
  safe.setRegions([kept, region(2, "m-", 2)], 7, false);
  safe.setRegions([kept, region(2, "m-", 2)], 8, true);
  assert.deepEqual([safe.dataMark(1), safe.dataMark(2)], [0, 8]);
});

// A store's regions, which may have gaps between them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { HeldRegions } from "./held-regions.ts";
import type { Region } from "./region.ts";
import { splitRegion } from "./split.ts";

function regionOf(id: number, start: string, end: string | null): Region {
  return {
    id,
    startKey: Buffer.from(start),
    endKey: end === null ? null : Buffer.from(end),
    epoch: { confVersion: 1, version: 1 },
    peers: [{ id: 10 * id, storeId: 1, role: "voter" }],
  };
}

const low = regionOf(1, "b", "d");
const middle = regionOf(2, "d", "f");
const high = regionOf(3, "p", null);

test("held regions: a key is in one of them, or elsewhere", () => {
  const held = new HeldRegions();
  held.put([high, low]);
  held.put([middle]);
  const idOf = (key: string) => held.byKey(Buffer.from(key))?.id ?? null;
  assert.deepEqual(["a", "b", "c", "d", "f", "o", "p", "z"].map(idOf), [
    ...[null, 1, 1, 2, null, null, 3, 3],
  ]);
  assert.deepEqual(held.all, [low, middle, high]);
  assert.equal(held.isWhole, false);
  const before = (key: string) => held.previous(Buffer.from(key))?.id ?? null;
  assert.deepEqual(["b", "c", "d", "p", "q"].map(before), [null, 1, 1, 2, 3]);
});

test("held regions: two never have a key in common", () => {
  const held = new HeldRegions();
  held.put([low, high]);
  assert.equal(held.isInTheWayOf(regionOf(4, "c", "e")), true);
  assert.equal(held.isInTheWayOf(regionOf(4, "d", "p")), false);
  assert.equal(held.isInTheWayOf(regionOf(1, "c", "e")), false);
  assert.throws(() => held.put([regionOf(4, "c", "e")]), /overlap/);
  assert.deepEqual(held.all, [low, high]);
});

test("held regions: with all keys there are no gaps", () => {
  const held = new HeldRegions();
  assert.equal(held.isWhole, false);
  held.put([regionOf(1, "", "d"), middle]);
  assert.equal(held.isWhole, false);
  held.put([regionOf(3, "f", null)]);
  assert.equal(held.isWhole, true);
});

test("held regions: the parts of a split replace the parent", () => {
  const held = new HeldRegions();
  held.put([low, high]);
  const parts = splitRegion(low, [Buffer.from("c")], [{ regionId: 5, peerIds: [50] }]);
  assert.ok(parts.ok);
  held.put(parts.value);
  assert.deepEqual(held.all, [...parts.value, high]);
  held.delete(5);
  assert.equal(held.byId(5), null);
  assert.deepEqual(held.all, [parts.value[1], high]);
});

test("held regions: thousands that come and go in any order are found as in a sorted list", () => {
  const keyOf = (at: number) => `${at}`.padStart(4, "0");
  const held = new HeldRegions();
  const shuffled = Array.from({ length: 3_001 }, (_, at) => (at * 1_237) % 3_001);
  const stays = (id: number) => id % 3 > 0 && (id < 500 || id > 1_800);
  for (const id of shuffled) held.put([regionOf(id, keyOf(id), keyOf(id + 1))]);
  for (const id of shuffled) if (!stays(id)) held.delete(id);
  const ids = shuffled.filter(stays).sort((a, b) => a - b);
  for (const at of shuffled) {
    const key = Buffer.from(keyOf(at));
    assert.equal(held.byKey(key)?.id, stays(at) ? at : undefined);
    assert.equal(
      held.previous(key)?.id,
      ids.findLast((id) => id < at),
    );
    assert.equal(
      held.scan(key, null, 1)[0]?.id,
      ids.find((id) => id >= at),
    );
  }
  assert.deepEqual(
    held.all.map(({ id }) => id),
    ids,
  );
});

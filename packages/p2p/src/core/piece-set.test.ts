import assert from "node:assert/strict";
import { test } from "node:test";
import { PieceSet } from "./piece-set.ts";

test("a set counts each piece once, and only those that the blob has", () => {
  const set = new PieceSet(10);
  assert.equal(set.add(9), true);
  assert.equal(set.add(9), false);
  assert.equal(set.add(10), false);
  assert.equal(set.add(-1), false);
  assert.deepEqual([set.count, set.isFull, [...set]], [1, false, [9]]);
  assert.equal(set.delete(9), true);
  assert.equal(set.delete(9), false);
  assert.equal(set.count, 0);
});

test("a set of every length survives the wire, full and with a hole", () => {
  for (let length = 0; length <= 65; length++) {
    const full = PieceSet.full(length);
    assert.deepEqual([full.count, full.isFull, full.firstMissing()], [length, true, length]);
    assert.equal(PieceSet.fromBytes(full.toBytes(), length)?.count, length);
    if (length === 0) continue;
    full.delete(length - 1);
    const read = PieceSet.fromBytes(full.toBytes(), length);
    assert.deepEqual([read?.count, read?.firstMissing()], [length - 1, length - 1]);
  }
});

test("piece 0 is the highest bit of the first byte", () => {
  const bytes = Uint8Array.of(0x80, 0x40, 0, 0x01, 0xa0);
  const set = PieceSet.fromBytes(bytes, 35);
  assert.deepEqual([...(set ?? [])], [0, 9, 31, 32, 34]);
  assert.deepEqual(set?.copy().toBytes(), bytes);
});

test("bytes that no set of the length has are refused", () => {
  assert.equal(PieceSet.fromBytes(new Uint8Array(1), 9), null);
  assert.equal(PieceSet.fromBytes(new Uint8Array(3), 9), null);
  assert.equal(PieceSet.fromBytes(Uint8Array.of(0xff, 0xc0), 9), null);
  assert.equal(PieceSet.fromBytes(Uint8Array.of(0xff, 0x80), 9)?.count, 9);
});

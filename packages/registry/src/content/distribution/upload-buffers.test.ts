// Runs in its own process, because it measures memory.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createNodeClock } from "@sampan/env/clock";
import { MemoryBudget, memoryBudget } from "@sampan/env/memory";
import { copyInto, newBuffer, UploadBuffers } from "./upload-buffers.ts";

const MiB = 1024 * 1024;

function bufferBytes(streams: number, wanted: number): number {
  const pool = new UploadBuffers(memoryBudget({ clock: createNodeClock() }));
  for (let stream = 0; stream < streams; stream += 1) pool.enter();
  return pool.take(wanted).bytes.byteLength;
}

test("buffers are large for few streams and small for many", () => {
  assert.equal(bufferBytes(1, 10 * MiB), 4 * MiB);
  assert.equal(bufferBytes(4, 10 * MiB), 4 * MiB);
  assert.equal(bufferBytes(5, 10 * MiB), MiB);
  assert.equal(bufferBytes(16, 10 * MiB), MiB);
  assert.equal(bufferBytes(17, 10 * MiB), MiB / 2);
  assert.equal(bufferBytes(33, 10 * MiB), MiB / 4);
  assert.equal(bufferBytes(128, 10 * MiB), MiB / 4);
  assert.equal(bufferBytes(129, 10 * MiB), MiB / 16);
});

test("a buffer is no larger than what is left to move needs", () => {
  assert.equal(bufferBytes(1, 1), MiB / 16);
  assert.equal(bufferBytes(1, MiB / 16), MiB / 16);
  assert.equal(bufferBytes(1, MiB / 16 + 1), MiB / 4);
  assert.equal(bufferBytes(1, MiB / 4 + 1), MiB / 2);
  assert.equal(bufferBytes(1, MiB), MiB);
  assert.equal(bufferBytes(1, MiB + 1), 4 * MiB);
});

test("a buffer that was given back is taken again", () => {
  const pool = new UploadBuffers(memoryBudget({ clock: createNodeClock() }));
  const first = pool.take(MiB);
  pool.give(first);
  assert.equal(pool.take(MiB), first);
  assert.notEqual(pool.take(MiB), first);
});

test("no more than 32 MiB wait to be taken again", () => {
  const pool = new UploadBuffers(memoryBudget({ clock: createNodeClock() }));
  const taken = new Set(Array.from({ length: 40 }, () => pool.take(MiB)));
  for (const buffer of taken) pool.give(buffer);
  const again = Array.from({ length: 40 }, () => pool.take(MiB));
  assert.equal(again.filter((buffer) => taken.has(buffer)).length, 32);
});

/** Returns how many of 32 MiB of buffers are retained by a pool that is full of another size. */
function retainedAfter(other: number, bytes: number): number {
  const pool = new UploadBuffers(memoryBudget({ clock: createNodeClock() }));
  const count = (32 * MiB) / bytes;
  const others = Array.from({ length: (32 * MiB) / other }, () => pool.take(other));
  const taken = new Set(Array.from({ length: count }, () => pool.take(bytes)));
  for (const buffer of [...others, ...taken]) pool.give(buffer);
  const again = Array.from({ length: count }, () => pool.take(bytes));
  return again.filter((buffer) => taken.has(buffer)).length;
}

test("large buffers make way for those that more streams take", () => {
  assert.equal(retainedAfter(4 * MiB, MiB), 32);
});

test("small buffers, which many streams left, make way for those that few streams take", () => {
  assert.equal(retainedAfter(MiB / 4, 4 * MiB), 8);
  assert.equal(retainedAfter(MiB / 16, MiB), 32);
});

/** Returns how many of `count` small buffers the pool retains after the given streams have left. */
function retainedSmall(count: number, streams: { readonly open: number; readonly left: number }) {
  const pool = new UploadBuffers(memoryBudget({ clock: createNodeClock() }));
  for (let stream = 0; stream < streams.open; stream += 1) pool.enter();
  const taken = new Set(Array.from({ length: count }, () => pool.take(1)));
  for (const buffer of taken) pool.give(buffer);
  for (let stream = 0; stream < streams.left; stream += 1) pool.leave();
  const again = Array.from({ length: count }, () => pool.take(1));
  return again.filter((buffer) => taken.has(buffer)).length;
}

test("what many streams may ask for again is kept while they are open, and no longer", () => {
  assert.equal(retainedSmall(2_000, { open: 1_000, left: 0 }), 1_000);
  assert.equal(retainedSmall(2_000, { open: 1_000, left: 200 }), 800);
  assert.equal(retainedSmall(2_000, { open: 1_000, left: 1_000 }), 512);
});

test("large buffers come from the budget, and small ones replace them when it is short", () => {
  const budget = new MemoryBudget(createNodeClock(), 32 * MiB);
  const pool = new UploadBuffers(budget);
  const taken = Array.from({ length: 65 }, () => pool.take(4 * MiB));
  assert.deepEqual(
    taken.slice(-2).map(({ bytes }) => bytes.byteLength),
    [MiB / 4, MiB / 16],
  );
  for (const buffer of taken) pool.give(buffer);
  assert.equal(budget.usedBytes, 0);
});

test("a part is copied to its place and nowhere else", () => {
  const { bytes } = newBuffer(8);
  copyInto(bytes, Buffer.from([1, 2, 3]), 2);
  copyInto(bytes, new Uint8Array(0), 8);
  copyInto(bytes, new Uint8Array([9]), 7);
  assert.deepEqual([...bytes], [0, 0, 1, 2, 3, 0, 0, 9]);
});

test("each buffer has memory of its own", () => {
  const pool = new UploadBuffers(memoryBudget({ clock: createNodeClock() }));
  const { bytes, memory } = pool.take(1);
  assert.equal(bytes.buffer, memory);
  assert.equal(bytes.byteLength, memory.byteLength);
});

test("the collector knows what the buffers weigh", () => {
  const before = process.memoryUsage().external;
  const held = Array.from({ length: 8 }, () => newBuffer(4 * MiB));
  const grown = process.memoryUsage().external - before;
  assert.ok(grown > 30 * MiB, `${held.length} buffers, of which V8 counts ${grown} bytes`);
});

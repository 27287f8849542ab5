import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { sampleBlob, writePiece } from "./conformance.ts";
import { createMemoryPieces } from "./memory.ts";

const size = sampleBlob(1).content.byteLength;

/** A cache on a disk with room for 100 blobs, of which 20 are the reserve. */
function setUp(freeBlobs: number) {
  const world = createSimulatedWorld(1);
  const others = { freeBlobs, freeInodes: 1_000, hangs: false, calls: 0, unwritten: 0 };
  const store = createMemoryPieces(world.env, {
    bytesMax: 50 * size,
    reserve: { share: 0.2, bytes: Infinity },
    async disk({ length }) {
      others.calls++;
      if (others.hangs) await new Promise(() => undefined);
      const freeBytes = (others.freeBlobs - length + others.unwritten) * size;
      const freeInodes = others.freeInodes - 2 * length;
      return { bytes: 100 * size, freeBytes, inodes: 1_000, freeInodes };
    },
  });
  const add = async (seed: number) => {
    const blob = sampleBlob(seed);
    const held = await store.open(blob.digest, size);
    for (let piece = 0; piece < held.have.length; piece++) await writePiece(held, blob, piece);
    return held;
  };
  const seeds = () =>
    [1, 2, 3, 4].filter((seed) => store.list().some((it) => it.digest === sampleBlob(seed).digest));
  return { world, store, others, add, seeds };
}

test("a new blob evicts old ones instead of taking the reserve", async () => {
  const { store, add, seeds } = setUp(22);
  for (const seed of [1, 2, 3]) (await add(seed)).release();
  assert.deepEqual(seeds(), [2, 3]);
  assert.equal(store.usage.bytesMax, 2 * size);
  assert.equal(store.usage.disk?.reserveBytes, 20 * size);
});

test("blobs count before they are written, and only an overdraft enters the reserve", async () => {
  const { store, others } = setUp(21);
  await store.open(sampleBlob(1).digest, size);
  others.unwritten = 1;
  const { digest } = sampleBlob(2);
  await assert.rejects(store.open(digest, size), { code: "disk-full", message: /reserve/ });
  await store.open(digest, size, size);
});

test("only the blobs that were opened with an overdraft use it up", async () => {
  const { store, others, add } = setUp(90);
  for (const seed of [1, 2]) await add(seed);
  others.freeBlobs = 10;
  await store.open(sampleBlob(3).digest, size, size);
  await assert.rejects(store.open(sampleBlob(4).digest, size, size), { code: "disk-full" });
});

test("the cache shrinks when others fill the disk, except for blobs that are needed", async () => {
  const { store, others, add, seeds } = setUp(90);
  await add(1);
  const seeded = await add(2);
  for (const seed of [3, 4]) (await add(seed)).release();
  const release = (digest: string): boolean => {
    if (digest === seeded.digest) seeded.release();
    return digest === seeded.digest;
  };
  await store.shrink(release);
  assert.deepEqual([seeds(), store.usage.disk], [[1, 2, 3, 4], null]);
  others.freeBlobs = 22;
  await store.shrink(release);
  assert.deepEqual(seeds(), [1, 4]);
});

test("the cache gives back inodes", async () => {
  const { store, others, add, seeds } = setUp(90);
  for (const seed of [1, 2, 3, 4]) (await add(seed)).release();
  others.freeInodes = 77;
  await store.shrink(() => false);
  assert.deepEqual([seeds(), store.usage.disk?.lacksInodes], [[3, 4], true]);
});

test("if measuring the disk hangs, the last reading applies and no more calls are made", async () => {
  const { world, store, others, add, seeds } = setUp(22);
  (await add(1)).release();
  others.hangs = true;
  const scene = async (): Promise<void> => {
    for (const seed of [2, 3, 4]) (await add(seed)).release();
    await store.shrink(() => false);
  };
  await world.drive(scene());
  assert.deepEqual([seeds(), others.calls], [[3, 4], 2]);
});

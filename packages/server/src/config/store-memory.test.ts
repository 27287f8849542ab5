import { deepEqual, equal, match, ok } from "node:assert/strict";
import { totalmem } from "node:os";
import { test } from "node:test";
import { planStoreMemory, smallShareWarning, storeMemoryBytes } from "./store-memory.ts";

const MiB = 1024 * 1024;
const GiB = 1024 * MiB;

test("a store may use the lower of its setting and its container's limit, or half of the machine", () => {
  const bytesOf = (memoryLimit: number | null, container: number | null) =>
    storeMemoryBytes({ memoryLimit }, container);
  deepEqual(
    [bytesOf(GiB, null), bytesOf(GiB, 2 * GiB), bytesOf(4 * GiB, 2 * GiB), bytesOf(null, 2 * GiB)],
    [GiB, GiB, 2 * GiB, 2 * GiB],
  );
  equal(bytesOf(null, null), Math.floor(totalmem() / 2));
});

test("the parts of a store's memory grow with it, and leave room for the rest", () => {
  let lastTotal = 0;
  for (let bytes = GiB; bytes <= 256 * GiB; bytes *= 2) {
    const plan = planStoreMemory(bytes, { cacheSize: null });
    const total =
      plan.blockCacheBytes +
      2 * plan.memtableBytes +
      2 * plan.raftBytes +
      plan.queryBytes +
      3 * plan.semiSpaceBytes;
    ok(total > lastTotal && total < 0.9 * bytes, `${total} of ${bytes} bytes`);
    lastTotal = total;
  }
});

test("a given size of the block cache holds, whatever the limit", () => {
  equal(planStoreMemory(GiB, { cacheSize: 3 * GiB }).blockCacheBytes, 3 * GiB);
});

test("the stores of a host divide its memory and a given block cache", () => {
  equal(storeMemoryBytes({ memoryLimit: null, stores: 4 }, 8 * GiB), 2 * GiB);
  equal(storeMemoryBytes({ memoryLimit: 4 * GiB, stores: 4 }, 8 * GiB), GiB);
  equal(planStoreMemory(GiB, { cacheSize: GiB, stores: 4 }).blockCacheBytes, 256 * MiB);
});

test("a host warns if its stores' shares are too small to keep", () => {
  match(smallShareWarning(32 * MiB, 4) ?? "", /each of the 4 stores has only 32MiB/);
  equal(smallShareWarning(512 * MiB, 4), null);
  equal(smallShareWarning(128 * MiB, 1), null);
});

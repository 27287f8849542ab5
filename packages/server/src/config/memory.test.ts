import { deepEqual, equal } from "node:assert/strict";
import { totalmem } from "node:os";
import { test } from "node:test";
import { planBudgetBytes, planMemory, workerArguments } from "./memory.ts";

const MiB = 1024 * 1024;
const defaults = { workers: 1, cacheSize: null, s3CacheMemory: null };

test("caches and the heap follow each worker's share of the memory limit", () => {
  for (const [limitMiB, workers, cacheFactor, cacheMiB, heapGrowthPercent, workerHeapMiB] of [
    [null, 4, 1, 64, 100, null],
    [128, 1, 0.25, 16, 25, 256],
    [512, 1, 0.5, 32, 50, 256],
    [4096, 4, 1, 64, 100, 512],
    [65_536, 2, 4, 256, 100, 4096],
  ] as const) {
    deepEqual(planMemory({ ...defaults, workers }, limitMiB && limitMiB * MiB), {
      cacheFactor,
      blockCacheBytes: cacheMiB * MiB,
      memtableBytes: Math.min(cacheMiB, 64) * MiB,
      blobCacheBytes: cacheMiB * MiB,
      heapGrowthPercent,
      semiSpaceBytes: (cacheMiB / 4) * MiB,
      workerHeapMiB,
    });
  }
});

test("a setting, or a heap limit that was given to Node, takes precedence", () => {
  const plan = planMemory({ workers: 2, cacheSize: 5 * MiB, s3CacheMemory: 0 }, 2048 * MiB);
  deepEqual([plan.blockCacheBytes, plan.blobCacheBytes], [5 * MiB, 0]);
  deepEqual(workerArguments(plan, { execArgv: ["-x"], env: {} }), [
    "-x",
    "--max-old-space-size=512",
  ]);
  deepEqual(
    workerArguments(plan, { execArgv: [], env: { NODE_OPTIONS: "--max_old_space_size=99" } }),
    [],
  );
  deepEqual(workerArguments(planMemory(defaults, null), { execArgv: [], env: {} }), []);
});

test("the workers divide the limit before each plans its budget", () => {
  equal(planBudgetBytes(1, 512 * MiB), 128 * MiB);
  equal(planBudgetBytes(4, 2048 * MiB), 128 * MiB);
  equal(planBudgetBytes(4, 256 * MiB), 16 * MiB);
  equal(planBudgetBytes(1, null), planBudgetBytes(1, totalmem() / 2));
});

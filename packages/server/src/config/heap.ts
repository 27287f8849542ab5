// Limits the memory that V8 and the allocator keep in a server or a long command.

import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { createGarbageLimit } from "@sampan/env/garbage";
import type { MemoryBudget } from "@sampan/env/memory";
import type { MemoryPlan } from "./memory.ts";

/** The allocator is trimmed whenever the process has grown by this much. */
const trimStepBytes = 32 * 1024 * 1024;
const garbageCheckMs = 20;

/** V8's flags apply to the whole process, so the latest limit replaces any earlier one. */
let semiSpaceBytesMax: number | null = null;

/**
 * Node 24 lets the young generation grow to 128 MiB, and accepts a limit only on its command line. So
 * this switches the growth off at the limit, and on again after V8 has shrunk it.
 */
export function limitHeap(plan: Pick<MemoryPlan, "heapGrowthPercent" | "semiSpaceBytes">): void {
  setFlagsFromString(`--heap-growing-percent=${plan.heapGrowthPercent}`);
  // Collections are reported through the event loop, which does not run while modules load.
  setGrowth(1);
  const isWatching = semiSpaceBytesMax !== null;
  semiSpaceBytesMax = plan.semiSpaceBytes;
  if (isWatching) return;
  afterCollections(adjustGrowth);
  // Node 20 resets the factor of the whole process whenever a thread starts.
  process.on("worker", (worker) => worker.once("online", adjustGrowth));
}

function adjustGrowth(): void {
  setGrowth(semiSpaceBytesMax !== null && semiSpaceBytes() * 1.5 > semiSpaceBytesMax ? 1 : 2);
}

function setGrowth(factor: number): void {
  setFlagsFromString(`--semi-space-growth-factor=${factor}`);
}

/** Returns the capacity of one of the young generation's two halves. */
export function semiSpaceBytes(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
  return young === undefined ? 0 : young.space_used_size + young.space_available_size;
}

/** glibc keeps the freed memory of each thread, which adds up during a long scan of the embedded store. */
export function trimOnGrowth(trim: () => void): void {
  let lowestBytes = process.memoryUsage.rss();
  afterCollections(() => {
    const bytes = process.memoryUsage.rss();
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes - lowestBytes < trimStepBytes) return;
    lowestBytes = bytes;
    trim();
  });
}

/**
 * Node allocates a buffer for each read from a socket, and V8 lets over 64 MiB of dead ones pile up. Most
 * die young, so a full collection runs only if those of the young generation have not been enough.
 */
export function limitBufferGarbage(budget: MemoryBudget): void {
  // The second check must see what the first has freed.
  setFlagsFromString("--no-concurrent-array-buffer-sweeping");
  const limitYoung = createGarbageLimit("young", budget.bytes / 4);
  const limitAll = createGarbageLimit("full", budget.bytes * 0.75);
  setInterval(() => {
    if (budget.usedBytes === 0) return;
    limitYoung();
    limitAll();
  }, garbageCheckMs).unref();
}

function afterCollections(listener: () => void): void {
  new PerformanceObserver(listener).observe({ entryTypes: ["gc"] });
}

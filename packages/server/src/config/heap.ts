// Limits the memory that V8 and the allocator keep in a server or a long command.

import { type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { createGarbageLimit } from "@sampan/env/garbage";
import type { MemoryBudget } from "@sampan/env/memory";
import type { MemoryPlan } from "./memory.ts";

/** The allocator is trimmed whenever the process has grown by this much. */
const trimStepBytes = 32 * 1024 * 1024;
const garbageCheckMs = 20;

/** If collections take longer than this on average, the process lacks CPU time. */
const starvedCollectionMs = 50;

interface HeapLimits extends Pick<MemoryPlan, "heapGrowthPercent" | "semiSpaceBytes"> {
  /** How far the heap may grow while CPU time is short. A full collection then stops work for seconds. */
  readonly starvedGrowthBytes?: number;
  /**
   * V8 counts new buffers as growth of the heap, so a small heap that moves much data would be collected
   * all the time. It may therefore grow by as much as its buffers take, up to this limit.
   */
  readonly bufferGrowthBytes?: number;
  /** The heap may always grow by this much. It is for buffers that are too short-lived to be counted. */
  readonly growthBytesMin?: number;
}

interface HeapLoad {
  readonly collectionMs: number;
  readonly heapBytes: number;
  readonly bufferBytes: number;
}

/** V8's flags apply to the whole process, so the latest limit replaces any earlier one. */
let limits: HeapLimits | null = null;
let meanCollectionMs = 0;

/**
 * Node lets the young generation grow to tens of MiB, and accepts a limit only on its command line. So
 * this switches the growth off at the limit, and on again after V8 has shrunk it.
 */
export function limitHeap(plan: HeapLimits): void {
  setFlagsFromString(`--heap-growing-percent=${plan.heapGrowthPercent}`);
  // Collections are reported through the event loop, which does not run while modules load.
  setGrowth(1);
  const isWatching = limits !== null;
  limits = plan;
  if (isWatching) return;
  afterCollections((collections) => {
    adjustGrowth();
    adjustToLoad(collections);
  });
}

function adjustGrowth(): void {
  setGrowth(limits !== null && semiSpaceBytes() * 1.5 > limits.semiSpaceBytes ? 1 : 2);
}

function adjustToLoad(collections: readonly PerformanceEntry[]): void {
  if (!limits?.starvedGrowthBytes && !limits?.bufferGrowthBytes && !limits?.growthBytesMin) return;
  for (const { duration } of collections) meanCollectionMs += (duration - meanCollectionMs) / 8;
  const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
  const percent = growthPercent(limits, { collectionMs: meanCollectionMs, heapBytes, bufferBytes });
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}

/** Returns how far the heap may grow before its next full collection. */
export function growthPercent(plan: HeapLimits, load: HeapLoad): number {
  const { bufferGrowthBytes = 0, heapGrowthPercent, starvedGrowthBytes = 0 } = plan;
  const growthBytes = Math.max(
    plan.growthBytesMin ?? 0,
    load.collectionMs > starvedCollectionMs ? starvedGrowthBytes : 0,
    Math.min(load.bufferBytes, bufferGrowthBytes),
  );
  return Math.max(heapGrowthPercent, Math.floor((100 * growthBytes) / load.heapBytes));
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

function afterCollections(listener: (collections: readonly PerformanceEntry[]) => void): void {
  new PerformanceObserver((list) => listener(list.getEntries())).observe({ entryTypes: ["gc"] });
}

// Derives the sizes of a registry's caches, heap and budget from its container's memory limit
// (docs/reference/storage.md#memory).

import { totalmem } from "node:os";
import { readMemoryLimit } from "./memory-limit.ts";
import type { Config } from "./settings.ts";

const MiB = 1024 * 1024;
/** A process with this much memory has the same sizes as one without a limit. */
const usualShareBytes = 1024 * MiB;
const usualCacheBytes = 64 * MiB;
const factorMin = 0.25;
const factorMax = 4;
/** The range within which Node chooses the heap limit of a process that has a container to itself. */
const heapMiBMin = 256;
const heapMiBMax = 4096;
/** What a process needs without any transfer: its code and heap, and 33 MB while it checks a password. */
const fixedBytes = 128 * MiB;
/** The budget's share of the rest. Caches, the heap, garbage and socket buffers get the remainder. */
const budgetShare = 1 / 3;
const budgetBytesMin = 16 * MiB;

/** The sizes for each process of a registry. */
export interface MemoryPlan {
  /** Multiplies the limits of the caches on the heap. */
  readonly cacheFactor: number;
  readonly blockCacheBytes: number;
  readonly memtableBytes: number;
  readonly blobCacheBytes: number;
  /** How far the heap may grow beyond its live size before V8 collects it. */
  readonly heapGrowthPercent: number;
  /** The limit of each half of the heap's young generation. */
  readonly semiSpaceBytes: number;
  /** The heap limit of a further worker. Null leaves it to Node, which sets that of the main process. */
  readonly workerHeapMiB: number | null;
}

/** Returns the memory budget of each of the processes. Without a limit, they plan for half of the machine. */
export function planBudgetBytes(
  processes = 1,
  limitBytes: number | null = readMemoryLimit(),
): number {
  const shareBytes = (limitBytes ?? totalmem() / 2) / processes;
  return Math.floor(Math.max((shareBytes - fixedBytes) * budgetShare, budgetBytesMin));
}

export function planMemory(
  config: Pick<Config, "workers" | "cacheSize" | "s3CacheMemory">,
  limitBytes: number | null = readMemoryLimit(),
): MemoryPlan {
  const shareBytes = limitBytes === null ? usualShareBytes : limitBytes / config.workers;
  const cacheFactor = clamp(shareBytes / usualShareBytes, factorMin, factorMax);
  const cacheBytes = Math.floor(usualCacheBytes * cacheFactor);
  const heapMiB = clamp(Math.floor(shareBytes / 2 / MiB), heapMiBMin, heapMiBMax);
  return {
    cacheFactor,
    blockCacheBytes: config.cacheSize ?? cacheBytes,
    memtableBytes: Math.min(cacheBytes, usualCacheBytes),
    blobCacheBytes: config.s3CacheMemory ?? cacheBytes,
    // By default V8 lets the heap grow to four times its live size during a scan-all or a re-match.
    heapGrowthPercent: Math.round(100 * Math.min(cacheFactor, 1)),
    semiSpaceBytes: Math.floor(cacheBytes / 4),
    workerHeapMiB: limitBytes === null ? null : heapMiB,
  };
}

/** Returns Node's arguments for a worker. A heap limit that the operator has given to Node stays. */
export function workerArguments(
  { workerHeapMiB }: MemoryPlan,
  given: { readonly execArgv: readonly string[]; readonly env: NodeJS.ProcessEnv },
): string[] {
  const options = [...given.execArgv, given.env["NODE_OPTIONS"] ?? ""];
  const isGiven = options.some((option) => /--max[-_](old[-_]space|heap)[-_]size/.test(option));
  if (isGiven || workerHeapMiB === null) return [...given.execArgv];
  return [...given.execArgv, `--max-old-space-size=${workerHeapMiB}`];
}

export function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}

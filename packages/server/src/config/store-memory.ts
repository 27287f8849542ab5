// Divides a store's memory among its caches, heaps and queues (docs/reference/kv.md#memory). The parts
// leave about a quarter of 1 GiB for the program, requests in flight and garbage.

import { totalmem } from "node:os";
import type { KvConfig } from "./kv-settings.ts";
import { clamp, type MemoryPlan } from "./memory.ts";
import { readMemoryLimit } from "./memory-limit.ts";

const MiB = 1024 * 1024;
const GiB = 1024 * MiB;
/** What the other parts take before the block cache gets its share of the rest. */
const fixedBytes = 512 * MiB;
const cacheShare = 0.4;

export interface StoreMemoryPlan extends Pick<MemoryPlan, "heapGrowthPercent" | "semiSpaceBytes"> {
  readonly blockCacheBytes: number;
  /** For each of the store's engines. */
  readonly memtableBytes: number;
  /** For the Raft logs in memory, and again for the snapshots and imports that are being sent. */
  readonly raftBytes: number;
  /** For large coprocessor requests and their threads. */
  readonly queryBytes: number;
  /** See `HeapLimits`. */
  readonly starvedGrowthBytes?: number;
  readonly bufferGrowthBytes?: number;
}

/** The settings are for the whole host, whose stores get equal shares. */
type OfHost<Name extends keyof KvConfig> = Pick<KvConfig, Name> & Partial<Pick<KvConfig, "stores">>;

/** Returns the bytes that a store may use. Without a limit, half of the machine is left to others. */
export function storeMemoryBytes(
  { memoryLimit, stores = 1 }: OfHost<"memoryLimit">,
  containerBytes: number | null = readMemoryLimit(),
): number {
  const wantedBytes = memoryLimit ?? containerBytes ?? totalmem() / 2;
  return Math.floor(Math.min(wantedBytes, containerBytes ?? wantedBytes) / stores);
}

/** Returns a warning if `--stores` leaves each store less than it takes besides its block cache. */
export function smallShareWarning(bytes: number, stores: number): string | null {
  if (stores === 1 || bytes >= fixedBytes) return null;
  return (
    `each of the ${stores} stores has only ${Math.floor(bytes / MiB)}MiB of memory, and may use more ` +
    "under load; allow 1GiB for each, or lower --stores"
  );
}

export function planStoreMemory(
  bytes: number,
  { cacheSize, stores = 1 }: OfHost<"cacheSize">,
): StoreMemoryPlan {
  const share = (divisor: number, min: number, max: number) =>
    clamp(Math.floor(bytes / divisor), min, max);
  const cacheBytes = Math.floor(Math.max(bytes / 8, cacheShare * (bytes - fixedBytes), 16 * MiB));
  return {
    blockCacheBytes: cacheSize === null ? cacheBytes : Math.floor(cacheSize / stores),
    // A start after a crash replays this much.
    memtableBytes: share(16, 16 * MiB, 256 * MiB),
    raftBytes: share(16, 64 * MiB, 256 * MiB),
    queryBytes: share(4, 64 * MiB, 4 * GiB),
    // A follower creates little garbage, yet by default V8 would scan its Raft logs once a second.
    heapGrowthPercent: clamp(Math.round((100 * bytes) / GiB), 50, 200),
    semiSpaceBytes: share(64, 4 * MiB, 64 * MiB),
    starvedGrowthBytes: share(8, 0, 256 * MiB),
    bufferGrowthBytes: share(16, 0, 256 * MiB),
  };
}

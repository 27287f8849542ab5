// Decides how much of each Raft log stays in memory, and how much on disk. While the disk budget allows,
// entries are retained until all peers have them. Otherwise a store that restarts would need snapshots,
// and a peer that gets a snapshot would lag again by the time it had applied it.

import type { Index } from "@sampan/raft";
import type { Group } from "./group.ts";
import { memoryBytesDefault } from "./snapshots/snapshot-budget.ts";

export interface LongLog {
  readonly group: Group;
  /** The last entry to compact. */
  readonly end: Index;
}

export interface LogLimits {
  /** A log larger than this many bytes is compacted. */
  readonly logBytesMax: number;
  /** The number of entries that compaction retains for slightly lagging peers. */
  readonly entriesKept: number;
  /**
   * The budget for the caches of all logs together. The messages of the snapshots that are being sent
   * have a budget of the same size.
   */
  readonly memoryBytes?: number;
  /** The budget for all logs on disk. If absent, nothing is retained for a peer that is down. */
  readonly diskBytes?: number;
}

export const logLimitsDefault: LogLimits = { logBytesMax: 8 * 1024 * 1024, entriesKept: 1_000 };

const bytesMin = 64 * 1024;
/**
 * For a peer that is down, a log grows to this multiple of `logBytesMax`. By default that is three
 * quarters of a region, as in TiKV. Beyond it, a snapshot is cheaper.
 */
const downPeerFactor = 6;

/** The memory that a cached entry takes besides its data: its object, its Buffer and their allocations. */
const entryOverheadBytes = 512;
/** Above this count, a cache is halved. It keeps the entries that an active peer or a snapshot needs. */
const cachedCountMax = 2_048;

/** What a hibernating group keeps: an election's entries in memory, and little for a restart to read. */
const idleCachedBytesMax = 128;
const idleBytesMax = 8 * 1024;
const idleCompactionsMax = 256;

export class LongLogs {
  readonly #limits: LogLimits;
  /** The groups with long logs that have begun to hibernate since the last compaction. */
  readonly #idle = new Set<Group>();
  /** What hibernating groups retain for peers that are down, oldest first. */
  readonly #retained = new Map<Group, number>();
  #retainedBytes = 0;

  constructor(limits: LogLimits) {
    this.#limits = limits;
  }

  /** Call it when a group wakes or begins to hibernate. */
  update(group: Group): void {
    const { isHibernating, storage, visibleIndex } = group;
    this.delete(group);
    if (!isHibernating) return;
    storage.evict(Math.min(visibleIndex, storage.retainFrom(idleCachedBytesMax)));
    if (storage.bytes > idleBytesMax) this.#idle.add(group);
  }

  delete(group: Group): void {
    this.#idle.delete(group);
    this.#retainedBytes -= this.#retained.get(group) ?? 0;
    this.#retained.delete(group);
  }

  /** Returns the logs to compact. The awake groups have the first claim on the disk budget. */
  take(awake: readonly Group[]): readonly LongLog[] {
    const logs: LongLog[] = [];
    for (const group of this.#idle) {
      if (logs.length >= idleCompactionsMax) break;
      this.#idle.delete(group);
      const end = Math.min(group.visibleIndex, group.compactableUpTo("all"));
      const freedBytes = group.storage.bytesUpTo(end);
      const neededBytes = group.storage.bytes - freedBytes;
      if (freedBytes > idleBytesMax) logs.push({ group, end });
      if (neededBytes <= bytesMin) continue;
      this.#retained.set(group, neededBytes);
      this.#retainedBytes += neededBytes;
    }
    const { memoryBytes = memoryBytesDefault, diskBytes = memoryBytes } = this.#limits;
    const roomBytes = diskBytes - sumOfBytes(awake);
    // One compaction must not name a group twice.
    for (const group of logs.length === 0 ? this.#retained.keys() : []) {
      if (this.#retainedBytes <= roomBytes || logs.length >= idleCompactionsMax) break;
      this.delete(group);
      logs.push({ group, end: group.visibleIndex });
    }
    return logs.concat(longLogs(awake, this.#limits));
  }
}

/** Evicts the applied entries that all peers have, and more if the caches are too large. */
export function trimCaches(groups: readonly Group[], limits: LogLimits): void {
  const { logBytesMax, memoryBytes = memoryBytesDefault } = limits;
  for (const group of groups) {
    if (group.storage.cachedCount === 0) continue;
    group.storage.evict(Math.min(group.visibleIndex, group.compactableUpTo("all")));
  }
  const isFull = groups.reduce((sum, group) => sum + cacheMemoryOf(group), 0) > memoryBytes;
  const shareBytes = isFull ? memoryBytes / groups.length : Infinity;
  for (const group of groups) {
    const { storage, visibleIndex } = group;
    if (storage.cachedCount > cachedCountMax) {
      const old = storage.lastIndex - cachedCountMax / 2;
      storage.evict(Math.min(visibleIndex, old, group.compactableUpTo("active")));
    }
    if (storage.cachedBytes > logBytesMax) {
      storage.evict(Math.min(visibleIndex, storage.retainFrom(logBytesMax / 2)));
    }
    if (cacheMemoryOf(group) > shareBytes) {
      storage.evict(Math.min(visibleIndex, storage.retainFrom(shareBytes / 2, entryOverheadBytes)));
    }
  }
}

function cacheMemoryOf({ storage }: Group): number {
  return storage.cachedBytes + storage.cachedCount * entryOverheadBytes;
}

/** The more groups are awake, the less each keeps that no peer needs. */
function longLogs(groups: readonly Group[], limits: LogLimits): readonly LongLog[] {
  const { diskBytes, entriesKept, logBytesMax, memoryBytes = memoryBytesDefault } = limits;
  const share = Math.floor(memoryBytes / Math.max(1, groups.length));
  const bytesMax = Math.min(logBytesMax, Math.max(share, bytesMin));
  const long = groups.filter((group) => group.storage.bytes > bytesMax);
  const overBudget = largestBeyond(long, diskBytes ?? memoryBytes);
  const downBytesMax = diskBytes === undefined ? 0 : downPeerFactor * logBytesMax;
  return long.flatMap((group) => {
    const { visibleIndex, storage } = group;
    // Skip small gains: a compaction costs a write to each engine and an fsync.
    const isWorthIt = (end: Index) => storage.bytesUpTo(end) >= bytesMax / 4;
    const peers = storage.bytes <= downBytesMax ? "all" : "active";
    const unneeded = overBudget.has(group) ? Infinity : group.compactableUpTo(peers);
    if (!isWorthIt(unneeded)) return [];
    const retained = Math.max(visibleIndex - entriesKept, storage.retainFrom(bytesMax / 2));
    const end = Math.min(visibleIndex, retained, unneeded);
    return isWorthIt(end) ? [{ group, end }] : [];
  });
}

function sumOfBytes(groups: readonly Group[]): number {
  return groups.reduce((sum, { storage }) => sum + storage.bytes, 0);
}

/** Returns the largest logs, without which the others fit in the budget. */
function largestBeyond(groups: readonly Group[], budgetBytes: number): ReadonlySet<Group> {
  const largest = new Set<Group>();
  let excess = sumOfBytes(groups) - budgetBytes;
  if (excess <= 0) return largest;
  for (const group of groups.toSorted((a, b) => b.storage.bytes - a.storage.bytes)) {
    if (excess > 0) largest.add(group);
    excess -= group.storage.bytes;
  }
  return largest;
}

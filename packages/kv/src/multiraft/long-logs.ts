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

/** Evicts applied entries from the caches that are too large. */
export function trimCaches(groups: readonly Group[], limits: LogLimits): void {
  const { logBytesMax, memoryBytes = memoryBytesDefault } = limits;
  const isFull = groups.reduce((sum, { storage }) => sum + storage.cachedBytes, 0) > memoryBytes;
  const bytesMax = Math.min(logBytesMax, isFull ? memoryBytes / groups.length : Infinity);
  for (const { storage, visibleIndex } of groups) {
    if (storage.cachedBytes <= bytesMax) continue;
    storage.evict(Math.min(visibleIndex, storage.retainFrom(bytesMax / 2)));
  }
}

/** Returns the logs to compact. The more groups there are, the less each keeps that no peer needs. */
export function longLogs(groups: readonly Group[], limits: LogLimits): readonly LongLog[] {
  const { diskBytes, entriesKept, logBytesMax, memoryBytes = memoryBytesDefault } = limits;
  const share = Math.floor(memoryBytes / Math.max(1, groups.length));
  const bytesMax = Math.min(logBytesMax, Math.max(share, bytesMin));
  // Every peer of a hibernating group has the whole log, so it only takes space.
  const isIdle = (group: Group) => group.isHibernating && group.storage.bytes > bytesMin;
  const long = groups.filter((group) => group.storage.bytes > bytesMax || isIdle(group));
  const overBudget = largestBeyond(long, diskBytes ?? memoryBytes);
  const downBytesMax = diskBytes === undefined ? 0 : downPeerFactor * logBytesMax;
  return long.flatMap((group) => {
    const { visibleIndex, storage } = group;
    if (isIdle(group)) return [{ group, end: visibleIndex }];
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

/** Returns the largest logs, without which the others fit in the budget. */
function largestBeyond(groups: readonly Group[], budgetBytes: number): ReadonlySet<Group> {
  const largest = new Set<Group>();
  let excess = groups.reduce((sum, { storage }) => sum + storage.bytes, 0) - budgetBytes;
  if (excess <= 0) return largest;
  for (const group of groups.toSorted((a, b) => b.storage.bytes - a.storage.bytes)) {
    if (excess > 0) largest.add(group);
    excess -= group.storage.bytes;
  }
  return largest;
}

// Decides which Raft logs to compact, and how far. While memory allows, entries are retained until
// all active peers have them. Otherwise a lagging peer would need a snapshot, and would lag again
// by the time it had applied it.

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
   * The budget for all logs together, except that each log may use `bytesMin`. The snapshots that are
   * being sent have a budget of the same size.
   */
  readonly memoryBytes?: number;
}

export const logLimitsDefault: LogLimits = { logBytesMax: 8 * 1024 * 1024, entriesKept: 1_000 };

const bytesMin = 64 * 1024;
/** The limit for a log that is retained for lagging peers: about the size of a region. */
const laggingBytesMax = 64 * 1024 * 1024;

/**
 * Returns the logs to compact. Logs are in memory, so each one's limit falls as groups are added.
 */
export function longLogs(groups: readonly Group[], limits: LogLimits): readonly LongLog[] {
  const allBytesMax = limits.memoryBytes ?? memoryBytesDefault;
  const share = Math.floor(allBytesMax / Math.max(1, groups.length));
  const bytesMax = Math.min(limits.logBytesMax, Math.max(share, bytesMin));
  // Every peer of a hibernating group has the whole log, so it only takes space.
  const isIdle = (group: Group) => group.isHibernating && group.storage.bytes > bytesMin;
  const long = groups.filter((group) => group.storage.bytes > bytesMax || isIdle(group));
  if (long.length === 0) return [];
  const allBytes = groups.reduce((sum, { storage }) => sum + storage.bytes, 0);
  return long.flatMap((group) => {
    const { visibleIndex, storage } = group;
    if (isIdle(group)) return [{ group, end: visibleIndex }];
    const retained = Math.max(visibleIndex - limits.entriesKept, storage.retainFrom(bytesMax / 2));
    const hasRoom = allBytes <= allBytesMax && storage.bytes <= laggingBytesMax;
    const end = Math.min(visibleIndex, retained, hasRoom ? group.compactableUpTo : visibleIndex);
    // Skip small gains: a compaction costs a write to each engine and an fsync.
    return storage.bytesUpTo(end) < bytesMax / 4 ? [] : [{ group, end }];
  });
}

// Combines the safe timestamps of replicas into one for all keys. A transaction that committed at or
// before it has no locked write left anywhere, so GC may remove its commit records.
//
// A safe timestamp is a lasting fact about a range of keys. One replica of each key is therefore
// enough, however old its report is and wherever its region has moved since.

import type { Key } from "./mutation.ts";
import type { Timestamp } from "./timestamp.ts";

/** The keys are region keys. An empty `endKey` is the end of all keys. */
export interface SafeRange {
  readonly startKey: Key;
  readonly endKey: Key;
  readonly safeTs: Timestamp;
}

export interface SafeEverywhere {
  /** It is 0 if some key is in none of the ranges. */
  readonly safeTs: Timestamp;
  /** The first key that has no later safe timestamp. */
  readonly laggingKey: Key;
}

export function safeEverywhere(ranges: readonly SafeRange[]): SafeEverywhere {
  const sorted = ranges.toSorted((a, b) => Buffer.compare(a.startKey, b.startKey));
  const times = [...new Set([0n, ...ranges.map(({ safeTs }) => safeTs)])];
  times.sort((a, b) => (a < b ? -1 : 1));
  // Binary search for the earliest time that some key has not passed.
  let found: SafeEverywhere = { safeTs: 0n, laggingKey: Buffer.alloc(0) };
  for (let low = 0, high = times.length; low < high; ) {
    const middle = (low + high) >> 1;
    const safeTs = times[middle] ?? 0n;
    const laggingKey = firstGap(sorted.filter((range) => range.safeTs > safeTs));
    if (laggingKey === null) low = middle + 1;
    else {
      found = { safeTs, laggingKey };
      high = middle;
    }
  }
  return found;
}

/** Returns the first key that is in none of the ranges, or null if they cover all keys. */
function firstGap(sorted: readonly SafeRange[]): Key | null {
  let reached: Key = Buffer.alloc(0);
  for (const { endKey, startKey } of sorted) {
    if (Buffer.compare(startKey, reached) > 0) break;
    if (endKey.length === 0) return null;
    if (Buffer.compare(endKey, reached) > 0) reached = endKey;
  }
  return reached;
}

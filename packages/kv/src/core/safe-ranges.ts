// Combines the safe or resolved timestamps of ranges into one for all keys.
//
// Such a timestamp is a lasting fact about a range of keys. One report of each key is therefore enough,
// however old it is, whichever store sent it and wherever its region has moved since.

import type { Key } from "./mutation.ts";
import { SortedRegions } from "./region/sorted-regions.ts";
import { type SharedTs, type Timed, Timestamps, timestampOf } from "./shared-timestamps.ts";
import { type Timestamp, timestampMax } from "./timestamp.ts";

/** The keys are region keys. An empty `endKey` is the end of all keys. */
export interface Bounds {
  readonly startKey: Key;
  readonly endKey: Key;
}

export interface SafeRange extends Bounds {
  readonly safeTs: Timestamp;
}

/** A change to the idle ranges of one store, which share a timestamp. The fields apply in this order. */
export interface IdleRanges {
  readonly left: readonly Bounds[];
  readonly timestamp: Timestamp;
  readonly joined: readonly Bounds[];
}

/** A store's report to PD. */
export interface SafeRangesReport {
  readonly ranges: readonly SafeRange[];
  readonly idle: IdleRanges | null;
  /** A timestamp that identifies the report. */
  readonly reportTs: Timestamp;
  /** The report that `idle` builds on, or 0 if it starts with no ranges. */
  readonly previousTs: Timestamp;
}

export interface SafeRangesResponse {
  /** The safe timestamp of all keys, or 0 if it is unknown. */
  readonly clusterSafeTs: Timestamp;
  /** If false, the next report must start with no idle ranges. */
  readonly hasIdle: boolean;
}

export interface SafeEverywhere {
  readonly safeTs: Timestamp;
  /** A key that has no later safe timestamp. */
  readonly laggingKey: Key;
}

/** It reaches to the start of the next segment. */
export interface Segment extends Timed<Segment> {
  readonly startKey: Key;
  next: Segment | null;
}

const noKey = Buffer.alloc(0);

export function boundsOf(range: { readonly startKey: Key; readonly endKey: Key | null }): Bounds {
  return { startKey: range.startKey, endKey: range.endKey ?? noKey };
}

export class SafeRanges {
  /** They cover all keys. */
  readonly #segments = new SortedRegions<Segment>();
  readonly #times = new Timestamps<Segment>();
  readonly #first: Segment;

  constructor(start: Timestamp = 0n) {
    this.#first = this.#add({ startKey: noKey, next: null, ownTs: start, shared: [] });
  }

  /** Keys that are below `fromTs` stay as they are. */
  raise(range: Bounds, timestamp: Timestamp, fromTs: Timestamp = 0n): void {
    this.#change(range, (segment) => {
      if (fromTs <= timestampOf(segment)) this.#times.raise(segment, timestamp);
    });
  }

  /** `shared` stands for the sender, whose changes must all be applied, and in order. */
  updateIdle(shared: SharedTs<Segment>, { joined, left, timestamp }: IdleRanges): void {
    for (const range of left) this.#change(range, (each) => this.#times.leave(each, shared));
    shared.raise(timestamp);
    for (const range of joined) this.#change(range, (each) => this.#times.join(each, shared));
  }

  /** Call this when the sender is gone. Its ranges keep the timestamp that they have reached. */
  release(shared: SharedTs<Segment>): void {
    for (const segment of shared.members) this.#times.leave(segment, shared);
  }

  /** It does not visit the idle ranges. */
  least(): SafeEverywhere {
    const { separate, shared } = this.#times.summarize();
    let least: SafeEverywhere = { safeTs: timestampMax, laggingKey: noKey };
    const consider = (segment: Segment): Timestamp => {
      const safeTs = timestampOf(segment);
      if (safeTs < least.safeTs) least = { safeTs, laggingKey: segment.startKey };
      return safeTs;
    };
    for (const segment of separate) consider(segment);
    for (const { members, timestamp } of shared) {
      for (const segment of members) if (consider(segment) === timestamp) break;
    }
    return least;
  }

  /** Changes the segments of the range, and merges those that have become equal. */
  #change({ endKey, startKey }: Bounds, change: (segment: Segment) => void): void {
    if (endKey.length > 0 && Buffer.compare(startKey, endKey) >= 0) return;
    let kept = this.#splitAt(startKey);
    const end = endKey.length === 0 ? null : this.#splitAt(endKey);
    change(kept);
    for (let segment = kept.next; segment !== null && segment !== end; segment = segment.next) {
      change(segment);
      if (areEqual(kept, segment)) {
        kept.next = segment.next;
        this.#segments.delete(segment.startKey);
        this.#times.delete(segment);
      } else kept = segment;
    }
  }

  /** Returns the segment that starts at the key. */
  #splitAt(key: Key): Segment {
    const before = this.#segments.floor(key) ?? this.#first;
    if (Buffer.compare(before.startKey, key) === 0) return before;
    const { next, ownTs, shared } = before;
    // The key is copied, because it would keep its whole message in memory.
    before.next = this.#add({ startKey: Buffer.from(key), next, ownTs, shared });
    return before.next;
  }

  #add(segment: Segment): Segment {
    this.#segments.set(segment);
    this.#times.add(segment);
    return segment;
  }
}

function areEqual(a: Segment, b: Segment): boolean {
  if (a.shared.length !== b.shared.length || timestampOf(a) !== timestampOf(b)) return false;
  return a.shared.every((shared) => b.shared.includes(shared));
}

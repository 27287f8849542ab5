// What one consumer has and lacks of each region. It does no IO.
//
// Every row of a followed range that is above `resolvedTs` has been queued for the consumer, or is in
// `missed` or in the rest of `scan`. That is a fact about keys, so it survives splits and merges.

import {
  type DataRange,
  earliest,
  type Region,
  regionRange,
  type Timestamp,
  timestampMax,
} from "../../core/index.ts";
import { compareKeys } from "../../engine/compare-keys.ts";

export interface RegionFeed extends DataRange {
  readonly region: Region;
  /** The consumer has every commit up to here. */
  resolvedTs: Timestamp;
  /** Every commit up to here has been queued. */
  queuedTs: Timestamp;
  /** The keys that the next scan must read. Writes to them are not queued. */
  missed: DataRange | null;
  scan: Scan | null;
  /** When this store last led the region, on the monotonic clock. */
  ledMs: number;
}

export interface Scan {
  /** The keys that are still to be read. */
  readonly rest: DataRange;
  /** The region's safe timestamp at the start. The scan reaches it even if later writes are missed. */
  readonly safeTs: Timestamp;
}

/** A region stays followed for this long without being led, so that a new part of a split needs no scan. */
const electionMs = 5_000;

export class RegionFeeds {
  /** In key order. */
  all: readonly RegionFeed[] = [];

  /** Follows the store's regions, which are in key order. */
  update(regions: readonly Region[], leads: (region: Region) => boolean, nowMs: number): void {
    const known = new Map(this.all.map((feed) => [feed.region, feed]));
    const hasChanged = regions.filter((region) => known.has(region)).length < known.size;
    this.all = regions.flatMap((region) => {
      const isLed = leads(region);
      const feed = known.get(region) ?? (isLed || hasChanged ? this.#inherit(region) : null);
      if (feed === null) return [];
      if (isLed) feed.ledMs = nowMs;
      return nowMs - feed.ledMs <= electionMs ? feed : [];
    });
  }

  // hot path
  byKey(key: Buffer): RegionFeed | null {
    const feed = this.all[this.#firstEndingAfter(key)];
    return feed !== undefined && compareKeys(feed.lower, key) <= 0 ? feed : null;
  }

  /** Takes back a row that was queued and cannot be sent. */
  retract(key: Buffer): void {
    const feed = this.byKey(key);
    if (feed === null) return;
    miss(feed, key);
    feed.queuedTs = 0n;
    if (feed.scan !== null) feed.scan = { ...feed.scan, safeTs: 0n };
  }

  #inherit(region: Region): RegionFeed {
    const range = regionRange(region);
    const times = { resolvedTs: timestampMax, queuedTs: timestampMax, ledMs: -Infinity };
    const feed: RegionFeed = { region, ...range, ...times, missed: null, scan: null };
    let covered = range.lower;
    const missUpTo = (upper: Buffer): void => {
      if (compareKeys(covered, upper) >= 0) return;
      feed.missed = span(feed.missed, { lower: covered, upper });
      feed.resolvedTs = 0n;
      feed.queuedTs = 0n;
    };
    for (let at = this.#firstEndingAfter(range.lower); ; at += 1) {
      const source = this.all[at];
      if (source === undefined || compareKeys(source.lower, range.upper) >= 0) break;
      missUpTo(source.lower);
      covered = source.upper;
      feed.resolvedTs = earliest(feed.resolvedTs, source.resolvedTs);
      feed.queuedTs = earliest(feed.queuedTs, source.queuedTs);
      feed.ledMs = Math.max(feed.ledMs, source.ledMs);
      feed.missed = span(feed.missed, clip(source.missed, range));
      if (source.scan === null) continue;
      const rest = clip(source.scan.rest, range);
      const isPart = contains(source, range.lower) && compareKeys(range.upper, source.upper) <= 0;
      if (!isPart) feed.missed = span(feed.missed, rest);
      else if (rest !== null) feed.scan = { ...source.scan, rest };
      else feed.queuedTs = source.scan.safeTs;
    }
    missUpTo(range.upper);
    return feed;
  }

  #firstEndingAfter(key: Buffer): number {
    let low = 0;
    for (let high = this.all.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (compareKeys(this.all[middle]?.upper ?? key, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Leaves a row to the next scan. The key is copied. */
export function miss(feed: RegionFeed, key: Buffer): void {
  const upper = Buffer.alloc(key.length + 1);
  upper.set(key);
  feed.missed = span(feed.missed, { lower: upper.subarray(0, key.length), upper });
}

export function contains(range: DataRange | null, key: Buffer): boolean {
  return range !== null && compareKeys(range.lower, key) <= 0 && compareKeys(key, range.upper) < 0;
}

/** Returns the smallest range that contains both. */
function span(a: DataRange | null, b: DataRange | null): DataRange | null {
  if (a === null || b === null) return a ?? b;
  return { lower: least(a.lower, b.lower), upper: greatest(a.upper, b.upper) };
}

function clip(range: DataRange | null, to: DataRange): DataRange | null {
  if (range === null) return null;
  const lower = greatest(range.lower, to.lower);
  const upper = least(range.upper, to.upper);
  return compareKeys(lower, upper) < 0 ? { lower, upper } : null;
}

function least(a: Buffer, b: Buffer): Buffer {
  return compareKeys(a, b) <= 0 ? a : b;
}

function greatest(a: Buffer, b: Buffer): Buffer {
  return compareKeys(a, b) <= 0 ? b : a;
}

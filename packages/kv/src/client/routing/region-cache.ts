// The client's region cache. All keys here are region keys (core/region-key.ts).

import type * as metapb from "../../proto/metapb.ts";

export interface KnownRegion {
  readonly id: bigint;
  readonly start: Uint8Array;
  /** Null means no upper bound. */
  readonly end: Uint8Array | null;
  readonly epoch: { readonly confVer: bigint; readonly version: bigint };
  readonly peers: readonly metapb.Peer[];
  readonly leader: metapb.Peer;
}

/** The cache is cleared when it reaches this many regions. */
const regionsMax = 200_000;

/**
 * Uses the first peer if there is no leader. Returns null if the region has no peers or no epoch.
 */
export function knownRegion(region: metapb.Region, leader: metapb.Peer | null): KnownRegion | null {
  const peer = leader !== null && leader.id !== 0n ? leader : (region.peers[0] ?? null);
  if (peer === null || region.regionEpoch === null) return null;
  return {
    id: region.id,
    // Copy the keys, so that the cache does not pin the received frame.
    start: Buffer.from(region.startKey),
    end: region.endKey.length === 0 ? null : Buffer.from(region.endKey),
    epoch: region.regionEpoch,
    peers: region.peers,
    leader: peer,
  };
}

export class RegionCache {
  /** Sorted by key and non-overlapping. */
  #regions: KnownRegion[] = [];

  get size(): number {
    return this.#regions.length;
  }

  get all(): readonly KnownRegion[] {
    return this.#regions;
  }

  find(key: Uint8Array): KnownRegion | null {
    const region = this.#regions[this.#indexAfter(key) - 1];
    return region !== undefined && isWithin(key, region) ? region : null;
  }

  /**
   * Returns the region with the keys just before `end`. A null `end` is the end of the key space.
   */
  findBefore(end: Uint8Array | null): KnownRegion | null {
    if (end === null) {
      const last = this.#regions.at(-1);
      return last?.end === null ? last : null;
    }
    const position = this.#indexAfter(end) - 1;
    const region = this.#regions[position];
    if (region === undefined) return null;
    if (Buffer.compare(region.start, end) < 0) return isWithin(end, region, true) ? region : null;
    const previous = this.#regions[position - 1];
    return previous !== undefined && isWithin(end, previous, true) ? previous : null;
  }

  /** Adds a region, replacing all that it overlaps. */
  add(region: KnownRegion): void {
    if (this.#regions.length >= regionsMax) this.#regions = [];
    let from = this.#indexAfter(region.start);
    const before = this.#regions[from - 1];
    if (before !== undefined && isWithin(region.start, before)) from -= 1;
    let to = from;
    for (let next = this.#regions[to]; next !== undefined; next = this.#regions[++to]) {
      if (region.end !== null && Buffer.compare(next.start, region.end) >= 0) break;
    }
    this.#regions.splice(from, to - from, region);
  }

  /** Removes a region, unless it was already replaced. */
  drop(region: KnownRegion): void {
    const position = this.#indexAfter(region.start) - 1;
    if (this.#regions[position] === region) this.#regions.splice(position, 1);
  }

  /** Removes the regions that the store leads. */
  dropLedBy(storeId: bigint): void {
    this.#regions = this.#regions.filter(({ leader }) => leader.storeId !== storeId);
  }

  /** Returns the index after the last region that starts at or before the key. */
  #indexAfter(key: Uint8Array): number {
    let low = 0;
    let high = this.#regions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const region = this.#regions[middle];
      if (region !== undefined && Buffer.compare(region.start, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** With `orAtEnd`, the region's end key counts as inside it. */
function isWithin(key: Uint8Array, region: KnownRegion, orAtEnd = false): boolean {
  if (Buffer.compare(region.start, key) > 0) return false;
  if (region.end === null) return true;
  const order = Buffer.compare(key, region.end);
  return order < 0 || (orAtEnd && order === 0);
}

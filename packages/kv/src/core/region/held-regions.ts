// The regions on one store. They never overlap, but there may be gaps that other stores cover.

import { assert } from "../assertion.ts";
import {
  isBeforeEnd,
  isSameEnd,
  type Region,
  type RegionId,
  type RegionTable,
  type StoreId,
} from "./region.ts";
import { SortedRegions } from "./sorted-regions.ts";

export class HeldRegions implements RegionTable {
  readonly #sorted = new SortedRegions();
  readonly #byId = new Map<RegionId, Region>();
  readonly #peerCounts = new Map<StoreId, number>();
  readonly #listeners: ((id: RegionId) => void)[] = [];
  #all: readonly Region[] | null = null;

  get size(): number {
    return this.#byId.size;
  }

  /** Sorted by start key. It is rebuilt after a change, so timers and requests must not use it. */
  get all(): readonly Region[] {
    this.#all ??= this.scan(Buffer.alloc(0), null);
    return this.#all;
  }

  get last(): Region | null {
    return this.#sorted.last;
  }

  /** The stores that have a peer of any of the regions. */
  get stores(): Iterable<StoreId> {
    return this.#peerCounts.keys();
  }

  /** True if the regions cover the whole key space. */
  get isWhole(): boolean {
    const { all } = this;
    if (all[0]?.startKey.length !== 0) return false;
    return all.every(({ endKey }, at) => isSameEnd(endKey, all[at + 1]?.startKey ?? null));
  }

  /** In no particular order. The iterator stays valid while regions change. */
  values(): IterableIterator<Region> {
    return this.#byId.values();
  }

  byId(id: RegionId): Region | null {
    return this.#byId.get(id) ?? null;
  }

  /** Returns the region that contains the region key, or null if it is not on this store. */
  byKey(key: Uint8Array): Region | null {
    const region = this.#sorted.floor(key);
    return region !== null && isBeforeEnd(key, region.endKey) ? region : null;
  }

  /** Returns the last region that starts before the key. */
  previous(key: Uint8Array): Region | null {
    return this.#sorted.before(key);
  }

  /** Returns up to `limit` regions that overlap [start, end), in order. */
  scan(start: Uint8Array, end: Uint8Array | null, limit = Infinity): readonly Region[] {
    const found: Region[] = [];
    for (const region of this.#sorted.from(start)) {
      if (found.length >= limit || !isBeforeEnd(region.startKey, end)) break;
      if (isBeforeEnd(start, region.endKey)) found.push(region);
    }
    return found;
  }

  /** Returns whether the region overlaps one with another ID. */
  isInTheWayOf({ endKey, id, startKey }: Region): boolean {
    return this.scan(startKey, endKey, 2).some((other) => other.id !== id);
  }

  /** Calls the listener after a region was added, updated or deleted. */
  onChange(listener: (id: RegionId) => void): void {
    this.#listeners.push(listener);
  }

  /** Adds or updates regions. All the parts of a split must be put in one call. */
  put(regions: readonly Region[]): void {
    const ids = new Set(regions.map(({ id }) => id));
    const added = regions.toSorted((a, b) => Buffer.compare(a.startKey, b.startKey));
    for (const [at, { endKey, id, startKey }] of added.entries()) {
      const other = this.scan(startKey, endKey).find((each) => !ids.has(each.id)) ?? added[at + 1];
      const isApart = other === undefined || !isBeforeEnd(other.startKey, endKey);
      assert(isApart, `regions ${id} and ${other?.id} overlap`);
    }
    for (const id of ids) this.#unindex(id);
    for (const region of added) {
      this.#byId.set(region.id, region);
      this.#sorted.set(region);
      this.#countPeers(region, 1);
    }
    for (const id of ids) this.#changed(id);
  }

  delete(id: RegionId): void {
    this.#unindex(id);
    if (this.#byId.delete(id)) this.#changed(id);
  }

  #unindex(id: RegionId): void {
    const region = this.#byId.get(id);
    if (region === undefined) return;
    this.#sorted.delete(region.startKey);
    this.#countPeers(region, -1);
  }

  #countPeers({ peers }: Region, change: 1 | -1): void {
    for (const { storeId } of peers) {
      const count = (this.#peerCounts.get(storeId) ?? 0) + change;
      if (count === 0) this.#peerCounts.delete(storeId);
      else this.#peerCounts.set(storeId, count);
    }
  }

  #changed(id: RegionId): void {
    this.#all = null;
    for (const listener of this.#listeners) listener(id);
  }
}

// Looks up regions in the cache and, on a miss, in PD. PD lookups are serialized, so concurrent
// misses for the same region cause one request.

import { IoError } from "@sampan/env";
import type * as metapb from "../../proto/metapb.ts";
import type { GetRegionResponse } from "../../proto/pdpb.ts";
import type { Backoffer } from "./backoffer.ts";
import type { Leader, Placement } from "./placement.ts";
import { type KnownRegion, knownRegion, type RegionCache } from "./region-cache.ts";

export class Regions {
  readonly #placement: Placement;
  readonly #cache: RegionCache;
  #asked: Promise<void> = Promise.resolve();

  constructor(placement: Placement, cache: RegionCache) {
    this.#placement = placement;
    this.#cache = cache;
  }

  /** Returns the region that contains the region key. */
  async withKey(key: Uint8Array, backoffer: Backoffer): Promise<KnownRegion> {
    const find = () => this.#cache.find(key);
    return find() ?? (await this.#ask(backoffer, find, () => this.#load(key, backoffer)));
  }

  /**
   * Returns the region with the keys just before `end`. A null `end` is the end of the key space.
   */
  async before(end: Uint8Array | null, backoffer: Backoffer): Promise<KnownRegion> {
    const find = () => this.#cache.findBefore(end);
    return find() ?? (await this.#ask(backoffer, find, () => this.#loadBefore(end, backoffer)));
  }

  /** Updates the cached leader from a store's NotLeader error. */
  lead(region: KnownRegion, leader: metapb.Peer): void {
    if (this.#cache.find(region.start) === region) this.#cache.add({ ...region, leader });
  }

  drop(region: KnownRegion): void {
    this.#cache.drop(region);
  }

  /**
   * Drops a region whose leader did not respond, and the others that its store leads. Each of them
   * would otherwise cost a timeout of its own.
   */
  loseLeader(region: KnownRegion, { storeId }: metapb.Peer): void {
    // When many requests fail together, only the first one searches the cache.
    if (this.#cache.find(region.start)?.leader.storeId === storeId) this.#cache.dropLedBy(storeId);
    this.#cache.drop(region);
  }

  /** Replaces a stale region with those that a store returned. With none, it is looked up again. */
  replace(region: KnownRegion, current: readonly metapb.Region[]): void {
    this.#cache.drop(region);
    for (const each of current) {
      const sameStore = each.peers.find(({ storeId }) => storeId === region.leader.storeId);
      const known = knownRegion(each, sameStore ?? null);
      if (known !== null) this.#cache.add(known);
    }
  }

  #ask(
    backoffer: Backoffer,
    find: () => KnownRegion | null,
    load: () => Promise<KnownRegion>,
  ): Promise<KnownRegion> {
    const before = this.#asked;
    const answer = backoffer.await(before).then(async () => {
      const known = find();
      if (known !== null) return known;
      const loaded = await load();
      this.#cache.add(loaded);
      return loaded;
    });
    // The next lookup waits for this one and its predecessor, even if this one timed out.
    this.#asked = Promise.allSettled([before, answer]).then(() => undefined);
    return answer;
  }

  #load(regionKey: Uint8Array, backoffer: Backoffer): Promise<KnownRegion> {
    return this.#get(backoffer, ({ pd, header }, signal) =>
      pd.GetRegion({ header, regionKey }, { signal }),
    );
  }

  async #loadBefore(end: Uint8Array | null, backoffer: Backoffer): Promise<KnownRegion> {
    if (end === null) return this.#loadLast(backoffer);
    return this.#get(backoffer, async ({ pd, header }, signal) => {
      const request = { header, regionKey: end };
      const found = await pd.GetRegion(request, { signal });
      if (found.region === null || Buffer.compare(found.region.startKey, end) < 0) return found;
      const previous = await pd.GetPrevRegion(request, { signal });
      // After a merge between the calls, TiKV's PD names no region, or one that ends too early. Both
      // calls are then repeated.
      const endKey = previous.region?.endKey;
      const endsEarly =
        endKey !== undefined && endKey.length > 0 && Buffer.compare(endKey, end) < 0;
      return endsEarly ? { ...previous, region: null } : previous;
    });
  }

  /** There is no greatest key, so start from a very high one and follow the regions to the end. */
  async #loadLast(backoffer: Backoffer): Promise<KnownRegion> {
    let region = await this.#load(Buffer.alloc(64, 0xff), backoffer);
    while (region.end !== null) region = await this.#load(region.end, backoffer);
    return region;
  }

  async #get(
    backoffer: Backoffer,
    ask: (leader: Leader, signal: AbortSignal) => Promise<GetRegionResponse>,
  ): Promise<KnownRegion> {
    for (;;) {
      const { region, leader } = await this.#placement.ask(backoffer, ask);
      const known = region === null ? null : knownRegion(region, leader);
      if (known !== null) return known;
      // A region that was just split may not have sent its heartbeat yet.
      const cause = new IoError("unavailable", "the placement driver has no region for the key");
      await backoffer.backoff("the region changed", { cause });
    }
  }
}

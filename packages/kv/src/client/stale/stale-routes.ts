// The region cache of stale reads. The client's main cache drops a region when its leader is
// unreachable, and then needs PD. This one only ever replaces regions, so a site that is cut off
// keeps its routes.

import type { Env } from "@sampan/env";
import type * as metapb from "../../proto/metapb.ts";
import { Backoffer } from "../routing/backoffer.ts";
import type { Placement } from "../routing/placement.ts";
import { type KnownRegion, RegionCache } from "../routing/region-cache.ts";
import { Regions } from "../routing/regions.ts";

/** A region in use is reloaded in the background this often, to find replicas that were added. */
const refreshIntervalMs = 60_000;
const refreshTimeoutMs = 3_000;

export interface StaleRoutesDeps {
  readonly main: Regions;
  readonly placement: Placement;
  /** Ends the background requests. */
  readonly closed: AbortSignal;
}

export class StaleRoutes {
  readonly #env: Env;
  readonly #deps: StaleRoutesDeps;
  readonly #cache = new RegionCache();
  readonly #regions: Regions;
  /** When each region was first used or last refreshed, on the monotonic clock. */
  readonly #sinceMs = new WeakMap<KnownRegion, number>();
  #isRefreshing = false;

  constructor(env: Env, deps: StaleRoutesDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#regions = new Regions(deps.placement, this.#cache);
  }

  /** The cached regions, in key order. */
  get all(): readonly KnownRegion[] {
    return this.#cache.all;
  }

  async withKey(key: Uint8Array, backoffer: Backoffer): Promise<KnownRegion> {
    const known = this.#cache.find(key);
    return this.#use(known ?? this.#keep(await this.#deps.main.withKey(key, backoffer)));
  }

  async before(end: Uint8Array | null, backoffer: Backoffer): Promise<KnownRegion> {
    const known = this.#cache.findBefore(end);
    return this.#use(known ?? this.#keep(await this.#deps.main.before(end, backoffer)));
  }

  /** Replaces a region with those that a store returned. */
  replace(region: KnownRegion, current: readonly metapb.Region[]): void {
    this.#regions.replace(region, current);
  }

  /** Replaces a region that its leader has rejected. It stays if the lookup fails. */
  async reload(region: KnownRegion, backoffer: Backoffer): Promise<void> {
    this.#keep(await this.#deps.main.withKey(region.start, backoffer));
  }

  #keep(region: KnownRegion): KnownRegion {
    this.#cache.add(region);
    return region;
  }

  #use(region: KnownRegion): KnownRegion {
    const now = this.#env.clock.monotonic();
    const sinceMs = this.#sinceMs.get(region);
    const isDue = sinceMs !== undefined && now - sinceMs >= refreshIntervalMs;
    if (sinceMs === undefined) this.#sinceMs.set(region, now);
    if (isDue && !this.#isRefreshing) {
      this.#sinceMs.set(region, now);
      void this.#refresh(region);
    }
    return region;
  }

  async #refresh(region: KnownRegion): Promise<void> {
    const { closed: signal, placement } = this.#deps;
    const backoffer = new Backoffer(this.#env, { forMs: refreshTimeoutMs, signal });
    this.#isRefreshing = true;
    const uncached = new Regions(placement, new RegionCache());
    const found = await uncached.withKey(region.start, backoffer).catch(() => null);
    this.#isRefreshing = false;
    // A split or merge is left for a store to report: replacing the region with a part of it would
    // leave the rest without a route.
    const isSameRange = found?.id === region.id && found.epoch.version === region.epoch.version;
    if (isSameRange && this.#cache.find(region.start) === region) this.#keep(found);
  }
}

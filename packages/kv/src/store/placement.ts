// What a store needs of the placement driver: the driver itself in one process, or calls to it.

import type { Leading, Region, RegionId, StoreId, Timestamp } from "../core/index.ts";

export interface PlacementDriver {
  /** Of the cluster. */
  readonly clusterId: bigint;
  /** Later than every one that was given out before, to anybody. */
  timestamp(): Promise<Timestamp>;
  /** So many ids that nobody has. */
  allocateIds(count: number): Promise<readonly number[]>;
  /** Nobody reads below it, and no lock is older: versions that only such reads see may go. */
  safePoint(): Promise<Timestamp>;
  /** Regions are new, or have changed, or another store leads them: clients find them so from now on. */
  report(regions: readonly Region[], leader: StoreId, leading?: Leading): Promise<void>;
}

/** What a store asks, too, that is one of several. */
export interface ClusterPlacement extends PlacementDriver {
  /** Its first region is that of the cluster, if this is true: else another store was sooner. */
  begin(region: Region, storeId: StoreId): Promise<boolean>;
  /** As it was last reported; null: never. */
  region(id: RegionId): Promise<Region | null>;
  /** Who leads the region of the first key; null: nobody knows. */
  firstLeader(): Promise<StoreId | null>;
  /** Where another store is, `host:port`; null: nobody knows it. */
  addressOf(storeId: StoreId): Promise<string | null>;
  /** The store lives: who says nothing for long loses its regions to others. */
  beat(storeId: StoreId): Promise<void>;
  /** The highest generation ever reported for the store's disk, this one included; durable. */
  raiseGeneration(storeId: StoreId, generation: bigint): Promise<bigint>;
}

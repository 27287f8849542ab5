// What safe timestamps need from replication, and its trivial form for a standalone store.

import type { HeldRegions, Region, RegionId, ResolvedTs, Timestamp } from "../../core/index.ts";

export interface LedRegion {
  readonly region: Region;
  readonly term: number;
  /** Covers every entry that the leader's engine shows. */
  readonly index: number;
}

export interface SafeTsPeers {
  /** Called with each confirmed resolved timestamp of a region on this store. */
  onResolved: (resolved: ResolvedTs) => void;
  /**
   * Returns the region's local replica, with the last index that readers see. Returns null if its
   * data is absent or being replaced.
   */
  readable(id: RegionId): { readonly visibleIndex: number } | null;
  /** Returns the regions that this store leads and whose locks its engine shows now. */
  led(): readonly LedRegion[];
  /** Passes each region's resolved timestamp to its replicas once the leadership is confirmed. */
  publish(
    round: Timestamp,
    led: readonly LedRegion[],
    timestampOf: (id: RegionId) => Timestamp,
  ): void;
}

const onlyReplica = { visibleIndex: 0 };

export function createStandalonePeers(held: HeldRegions): SafeTsPeers {
  const peers: SafeTsPeers = {
    onResolved: () => undefined,
    readable: () => onlyReplica,
    led: () => held.all.map((region) => ({ region, term: 0, index: 0 })),
    publish: (_, led, timestampOf) => {
      for (const { region } of led) {
        const { epoch, id: regionId } = region;
        const timestamp = timestampOf(regionId);
        peers.onResolved({ regionId, version: epoch.version, index: 0, timestamp });
      }
    },
  };
  return peers;
}

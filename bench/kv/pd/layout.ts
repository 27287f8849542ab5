// An evenly balanced cluster whose regions are computed from their positions. Store IDs start at 1.

import { encodeRegionKey, type Region, type StoreId } from "@sampan/kv/core";

export const replicaCount = 3;
/** Far above the IDs that PD allocates meanwhile. */
const firstId = 10_000_000;
/** The regions come from splits into this many parts. */
export const splitParts = 5_000;

export class Layout {
  readonly regions: number;
  readonly stores: number;

  constructor(regions: number, stores: number) {
    this.regions = regions;
    this.stores = stores;
  }

  /** The first peer is the leader. */
  region(at: number): Region {
    const id = firstId + at * (replicaCount + 1);
    return {
      id,
      startKey: keyAt(at),
      endKey: at + 1 < this.regions ? keyAt(at + 1) : null,
      epoch: { confVersion: 1, version: 2 + Math.floor(at / splitParts) },
      peers: Array.from({ length: replicaCount }, (_, peer) => {
        return { id: id + 1 + peer, storeId: 1 + ((at + peer) % this.stores), role: "voter" };
      }),
    };
  }

  /** Returns the last region as it is while it still has all keys from this position on. */
  rest(at: number): Region {
    const epoch = { confVersion: 1, version: 1 + Math.floor(at / splitParts) };
    return { ...this.region(this.regions - 1), startKey: keyAt(at), epoch };
  }

  /** Returns the positions of the regions in which the store has the peer with this index. */
  positions(store: StoreId, peer: number): number[] {
    const found: number[] = [];
    for (
      let at = (store - 1 - peer + this.stores) % this.stores;
      at < this.regions;
      at += this.stores
    )
      found.push(at);
    return found;
  }
}

/** The keys are as long as those of TiDB's rows. */
function keyAt(at: number): Uint8Array {
  return at === 0
    ? Buffer.alloc(0)
    : encodeRegionKey("memcomparable", Buffer.from(`t${`${at}`.padStart(18, "0")}`));
}

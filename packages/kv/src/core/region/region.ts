// A region: a key range that one Raft group replicates (kvproto's metapb.Region).

export type RegionId = number;
export type StoreId = number;
export type PeerId = number;

export interface Region {
  readonly id: RegionId;
  /** A region key (region-key.ts), inclusive; empty for the first region. */
  readonly startKey: Uint8Array;
  /** A region key, exclusive. It is null for the last region, and empty on the wire. */
  readonly endKey: Uint8Array | null;
  readonly epoch: RegionEpoch;
  readonly peers: readonly Peer[];
  /**
   * Set while the region is frozen as the source of a merge: the target, and the only epoch at which
   * it may commit the merge. PD and clients never see it.
   */
  readonly mergingInto?: { readonly id: RegionId; readonly epoch: RegionEpoch };
  /** Set while the region is in a flashback, in which it neither splits nor merges. PD ignores it. */
  readonly flashbackStartTs?: bigint;
}

/** Both numbers only increase. */
export interface RegionEpoch {
  /** Increases by 1 with each membership change. */
  readonly confVersion: number;
  /** Increases whenever a split or merge changes the range. */
  readonly version: number;
}

export interface Peer {
  /** Never reused, so that a removed peer that returns is recognized as stale. */
  readonly id: PeerId;
  readonly storeId: StoreId;
  readonly role: PeerRole;
}

/** The last two roles exist only during joint consensus. */
export type PeerRole = "voter" | "learner" | "incoming-voter" | "demoting-voter";

/** Region lookup, over either all regions or those of one store. */
export interface RegionTable {
  byId(id: RegionId): Region | null;
  /** Returns the last region that starts before `startKey`. */
  previous(startKey: Uint8Array): Region | null;
}

export function containsKey(region: Region, key: Uint8Array): boolean {
  return Buffer.compare(region.startKey, key) <= 0 && isBeforeEnd(key, region.endKey);
}

/** Returns whether the key is before the end of a range. A null end is unbounded. */
export function isBeforeEnd(key: Uint8Array, endKey: Uint8Array | null): boolean {
  return endKey === null || Buffer.compare(key, endKey) < 0;
}

export function isSameEnd(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return a === b;
  return Buffer.compare(a, b) === 0;
}

/** Returns whether the two key ranges intersect. */
export function overlaps(a: Region, b: Region): boolean {
  return isBeforeEnd(a.startKey, b.endKey) && isBeforeEnd(b.startKey, a.endKey);
}

export function peerOnStore(region: Region, storeId: StoreId): Peer | null {
  return region.peers.find((peer) => peer.storeId === storeId) ?? null;
}

/** During joint consensus, both the old and the new voters need a majority. */
export function hasQuorum({ peers }: Region, isAvailable: (peer: Peer) => boolean): boolean {
  return (["incoming-voter", "demoting-voter"] satisfies PeerRole[]).every((jointRole) => {
    const voters = peers.filter(({ role }) => role === "voter" || role === jointRole);
    return 2 * voters.filter(isAvailable).length > voters.length;
  });
}

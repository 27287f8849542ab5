// What a region's leader does about peers whose disk is full. A follower cannot refuse entries, and
// would fail when its reserve ran out. So the leader sends it none while the other voters are a
// quorum. Otherwise it rejects new values, and replicates the deletes that free space.

import type { Peer, PeerId, Region, StoreId } from "./region.ts";

/** An `absent` store does not respond. */
export type DiskState = "usable" | "full" | "absent";

export interface PeerProgress {
  /** The last entry that the peer has. */
  readonly match: number;
  readonly needsSnapshot: boolean;
}

/** Returns a full store without which the region has no quorum, or null if it may take new values. */
export function blockingStore(
  { peers }: Region,
  stateOf: (store: StoreId) => DiskState,
): StoreId | null {
  if (isQuorum(peers, ({ storeId }) => stateOf(storeId) === "usable")) return null;
  const full = peers.find(({ role, storeId }) => role !== "learner" && stateOf(storeId) === "full");
  return full?.storeId ?? null;
}

/** Returns the followers that must get no entries or snapshots for now. */
export function peersToHold(
  region: Region,
  leader: StoreId,
  stateOf: (store: StoreId) => DiskState,
  progressOf: (peer: PeerId) => PeerProgress,
): readonly PeerId[] {
  const { peers } = region;
  let held = peers.filter(({ storeId }) => storeId !== leader && stateOf(storeId) === "full");
  if (blockingStore(region, stateOf) !== null) {
    // The log is of limited size, so it fits in the reserve. A snapshot is sent only for a quorum.
    held = held.filter(({ id }) => progressOf(id).needsSnapshot);
    const takesPart = (peer: Peer) =>
      peer.storeId === leader || (stateOf(peer.storeId) !== "absent" && !held.includes(peer));
    const voters = held.filter(({ role }) => role !== "learner");
    for (const next of voters.toSorted((a, b) => progressOf(b.id).match - progressOf(a.id).match)) {
      if (!isQuorum(peers, takesPart)) held = held.filter((each) => each !== next);
    }
  }
  return held.map(({ id }) => id);
}

/** In a joint state, both the old and the new voters must have a majority. */
function isQuorum(peers: readonly Peer[], counts: (peer: Peer) => boolean): boolean {
  return ["incoming-voter", "demoting-voter"].every((side) => {
    const voters = peers.filter(({ role }) => role === "voter" || role === side);
    return 2 * voters.filter(counts).length > voters.length;
  });
}

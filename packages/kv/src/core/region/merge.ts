// The rules of a region merge (ADR 0025). The source is always the left neighbour of the target.
// As in a split, the right part keeps its ID, so a region's end key never changes.

import { isJoint } from "./change-peers.ts";
import { isSameEnd, peerOnStore, type Region, type RegionEpoch } from "./region.ts";

/** Returns whether the regions are adjacent, on the same stores, and free to change. */
export function canMerge(source: Region, target: Region): boolean {
  const isFree = ({ flashbackStartTs, mergingInto, peers }: Region) =>
    mergingInto === undefined && flashbackStartTs === undefined && !isJoint(peers);
  if (!isSameEnd(source.endKey, target.startKey) || !isFree(source) || !isFree(target)) {
    return false;
  }
  return (
    source.peers.length === target.peers.length &&
    source.peers.every(({ storeId }) => peerOnStore(target, storeId) !== null)
  );
}

/** Returns the source as it is while it waits for the target. */
export function freezeRegion(source: Region, { epoch, id }: Pick<Region, "epoch" | "id">): Region {
  return { ...nextVersion(source), mergingInto: { id, epoch } };
}

/** Returns the region, not frozen or in a flashback, with the same range and the next version. */
export function nextVersion({ endKey, epoch, id, peers, startKey }: Region): Region {
  return { id, startKey, endKey, peers, epoch: { ...epoch, version: epoch.version + 1 } };
}

export function mergeRegions(source: Region, target: Region): Region {
  const version = mergedVersion(source.epoch, target.epoch);
  return { ...target, startKey: source.startKey, epoch: { ...target.epoch, version } };
}

/** One version is skipped, so that an aborted target has a lower version than a merged one. */
export function mergedVersion(source: RegionEpoch, target: RegionEpoch): number {
  return Math.max(source.version, target.version) + 2;
}

/**
 * Returns whether `other` proves that `region` was merged away. While a region exists, it has the
 * keys just before its end key, and the version of the region that has a key only increases.
 */
export function isMergedAway(region: Region, other: Region): boolean {
  const { endKey } = region;
  if (endKey === null || other.id === region.id) return false;
  if (other.epoch.version <= region.epoch.version) return false;
  const reachesEnd = other.endKey === null || Buffer.compare(endKey, other.endKey) <= 0;
  return reachesEnd && Buffer.compare(other.startKey, endKey) < 0;
}

export function isSameEpoch(a: RegionEpoch, b: RegionEpoch): boolean {
  return a.version === b.version && a.confVersion === b.confVersion;
}

/** Compares two epochs of one region. */
export function isLaterEpoch(epoch: RegionEpoch, than: RegionEpoch): boolean {
  return epoch.version > than.version || epoch.confVersion > than.confVersion;
}

// What a store reports and does when PD recovers regions that have lost their quorum (recovery/).

import {
  isBeforeEnd,
  isSameEpoch,
  peerOnStore,
  type Region,
  type RegionId,
  regionRange,
} from "../../core/index.ts";
import type { Group } from "../../multiraft/group.ts";
import { deleteRows } from "../../multiraft/state-machine.ts";
import { putMark } from "../feed/bypass-marks.ts";
import { decodeRegion } from "../store-records.ts";
import { noRegion } from "./neighbours.ts";
import type { Replicas } from "./replicas.ts";

export interface ReplicaState {
  readonly region: Region;
  /** True for the source of a merge. */
  readonly isFrozen: boolean;
  /** True if the replica must stay, because its local merge target may still take its rows. */
  readonly isPinned: boolean;
  /** The last entry of its log. */
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** True if `applyLog` would apply more entries. */
  readonly hasUnapplied: boolean;
}

export interface StoreState {
  readonly replicas: readonly ReplicaState[];
  /** For each region that the store has left, the conf version that removed it. */
  readonly tombstones: ReadonlyMap<RegionId, number>;
}

/** The steps do nothing if the replica has changed since it was reported, so they may be repeated. */
export class ForcedRecovery {
  readonly #replicas: Replicas;

  constructor(replicas: Replicas) {
    this.#replicas = replicas;
  }

  /** Returns null while a replica is being opened or removed, or if the disk has failed. */
  state(): StoreState | null {
    const { hasFailed, held, sources, tombstones } = this.#replicas;
    const replicas: ReplicaState[] = [];
    for (const region of held.all) {
      const group = this.#replicas.group(region.id);
      if (group === null || group.isRestoring) return null;
      const { lastIndex } = group.storage;
      replicas.push({
        region,
        isFrozen: region.mergingInto !== undefined,
        isPinned: sources.isPinned(region),
        lastTerm: group.storage.term(lastIndex) ?? 0,
        lastIndex,
        hasUnapplied: group.applied.index < this.#lastToApply(group),
      });
    }
    return hasFailed ? null : { replicas, tombstones };
  }

  /** Commits the replica's log without a quorum, because the lost stores may have committed it. */
  applyLog(replica: Region): void {
    const group = this.#replicas.group(replica.id);
    const local = this.#replicas.held.byId(replica.id);
    if (group === null || local === null || !isSameEpoch(local.epoch, replica.epoch)) return;
    if (group.isRestoring) return;
    group.wake();
    group.node.forceCommit(this.#lastToApply(group));
  }

  /**
   * Replaces a replica, or nothing, with regions that have this store as their only voter. They must
   * be in key order. They keep their part of the replica's rows, and the rest is deleted.
   */
  replace(replica: Region | null, regions: readonly Region[]): Promise<void> {
    const replicas = this.#replicas;
    const { held, sources, tombstones } = replicas;
    const id = replica?.id ?? noRegion;
    // A flashback in progress continues in the new regions.
    const { flashbackStartTs } = held.byId(id) ?? {};
    const inherited = flashbackStartTs === undefined ? {} : { flashbackStartTs };
    const parts = regions.map((region) => ({ ...region, ...inherited }));
    return replicas.replace(id, parts, () => {
      const isTaken = (part: Region) =>
        tombstones.has(part.id) || held.isInTheWayOf({ ...part, id });
      if (parts.some(isTaken)) return null;
      if (replica === null) return (batch) => putMark(batch, "bypass");
      const local = held.byId(id);
      if (local === null || replicas.group(id) === null || sources.isPinned(local)) return null;
      if (!isSameEpoch(local.epoch, replica.epoch)) return null;
      return (batch) => {
        putMark(batch, "bypass");
        for (const range of rangesOutside(local, parts)) deleteRows(batch, regionRange(range));
      };
    });
  }

  /** Stops before an entry that removes this store's peer, which would delete the data. */
  #lastToApply({ applied, storage }: Group): number {
    const { lastIndex } = storage;
    if (applied.index >= lastIndex) return lastIndex;
    const removal = storage
      .entries(applied.index + 1, lastIndex + 1, Infinity)
      ?.find(({ change }) => {
        if (change === null || change.context.length === 0) return false;
        return (
          peerOnStore(decodeRegion(Buffer.from(change.context)), this.#replicas.storeId) === null
        );
      });
    return removal === undefined ? lastIndex : removal.index - 1;
  }
}

/** Returns the ranges of a region that none of its parts, which are in key order, covers. */
function rangesOutside(region: Region, parts: readonly Region[]) {
  const starts = [region.startKey, ...parts.map(({ endKey }) => endKey)];
  return starts.flatMap((startKey, at) => {
    const endKey = parts[at]?.startKey ?? region.endKey;
    return startKey !== null && isBeforeEnd(startKey, endKey) ? { startKey, endKey } : [];
  });
}

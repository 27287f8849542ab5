// The safe timestamps of one store's replicas. A replica's safe timestamp means that it has every
// transaction that commits at or before it, so reads up to there need neither locks nor the leader.
//
// That is a fact about keys, not about a region: a replica of a later epoch version contains the
// whole history of its keys. The parts of a split therefore inherit the safe timestamp, and a merged
// region gets the least of its sources'.

import type { Lock } from "./lock-record.ts";
import type { Key } from "./mutation.ts";
import { isBeforeEnd, type Region, type RegionId } from "./region/region.ts";
import { latest, type Timestamp, timestampMax } from "./timestamp.ts";

/** How a store's error for a stale read below the GC safe point begins. */
export const collectedMessage = "the read timestamp is below the GC safe point";
/** How a store's error for a prewrite or a pessimistic lock below the GC safe point begins. */
export const transactionTooOldMessage = "the transaction started below the GC safe point";

/**
 * A leader's promise: the region's log up to `index` has every commit at or before `timestamp`. It
 * holds for the key range of this epoch version only.
 */
export interface ResolvedTs {
  readonly regionId: RegionId;
  readonly version: number;
  readonly index: number;
  readonly timestamp: Timestamp;
}

/** Returns the latest timestamp at which the lock's transaction cannot have written its key. */
export function resolvedBelow({ minCommitTs, startTs, type }: Lock): Timestamp {
  if (type !== "put" && type !== "delete") return timestampMax;
  return latest(startTs, minCommitTs, 1n) - 1n;
}

interface Replica {
  region: Region;
  safeTs: Timestamp;
  /** The promises whose index has not been applied yet, oldest first. */
  pending: ResolvedTs[];
  /** See `dataMark`. */
  mark: number;
}

/** The limit of pending promises per replica. Beyond it, the newest replaces the one before. */
const pendingMax = 8;

export class SafeTimestamps {
  /** In key order. */
  #replicas = new Map<RegionId, Replica>();

  /**
   * Follows splits, merges, snapshots and removals. `regions` is in key order. `mark` is recorded
   * for regions with new keys and, if `mayBeRestored`, for every region that has changed.
   */
  setRegions(regions: readonly Region[], mark: number, mayBeRestored: boolean): void {
    const old = [...this.#replicas.values()];
    const replicas = new Map<RegionId, Replica>();
    let first = 0;
    for (const region of regions) {
      const same = this.#replicas.get(region.id);
      if (same?.region === region) {
        replicas.set(region.id, same);
        continue;
      }
      while (!isBeforeEnd(region.startKey, old[first]?.region.endKey ?? null)) first += 1;
      const inherited = inherit(region, old, first) ?? { safeTs: 0n, mark };
      replicas.set(region.id, {
        region,
        safeTs: inherited.safeTs,
        pending: same?.pending ?? [],
        mark: mayBeRestored ? mark : inherited.mark,
      });
    }
    this.#replicas = replicas;
  }

  /** Records a promise. `applied` is the index that readers of the replica's data see. */
  add(resolved: ResolvedTs, applied: number): void {
    const replica = this.#replicas.get(resolved.regionId);
    if (replica === undefined) return;
    // Keeping the older ones lets a replica that is always behind still advance.
    if (replica.pending.length >= pendingMax) replica.pending.pop();
    replica.pending.push(resolved);
    this.of(resolved.regionId, applied);
  }

  /** Returns the replica's safe timestamp, or 0 if it has none. */
  of(id: RegionId, applied: number): Timestamp {
    const replica = this.#replicas.get(id);
    if (replica === undefined) return 0n;
    if (replica.pending.length === 0) return replica.safeTs;
    for (const { index, timestamp, version } of replica.pending) {
      // With another version, the promise may be about other keys than the replica has.
      const holds = index <= applied && version === replica.region.epoch.version;
      if (holds && timestamp > replica.safeTs) replica.safeTs = timestamp;
    }
    replica.pending = replica.pending.filter(({ index }) => index > applied);
    return replica.safeTs;
  }

  /** Returns the mark from when the replica's data may last have come from another store. */
  dataMark(id: RegionId): number {
    return this.#replicas.get(id)?.mark ?? Infinity;
  }
}

/** Combines the old replicas from `first` on. Returns null unless they cover the whole region. */
function inherit(
  { epoch, endKey, startKey }: Region,
  old: readonly Replica[],
  first: number,
): Pick<Replica, "mark" | "safeTs"> | null {
  let safeTs = timestampMax;
  let mark = 0;
  let from: Key = startKey;
  for (let at = first; ; at += 1) {
    const source = old[at];
    if (source === undefined || source.region.epoch.version > epoch.version) return null;
    if (Buffer.compare(source.region.startKey, from) > 0) return null;
    if (source.safeTs < safeTs) safeTs = source.safeTs;
    mark = Math.max(mark, source.mark);
    const end = source.region.endKey;
    if (end === null || !isBeforeEnd(end, endKey)) return { safeTs, mark };
    from = end;
  }
}

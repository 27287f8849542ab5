// The safe timestamps of one store's replicas. A replica's safe timestamp means that it has every
// transaction that commits at or before it, so reads up to there need neither locks nor the leader.
//
// That is a fact about keys, not about a region: a replica of a later epoch version contains the
// whole history of its keys. The parts of a split therefore inherit the safe timestamp, and a merged
// region gets the least of its sources'.

import type { Lock } from "./lock-record.ts";
import type { Key } from "./mutation.ts";
import { isBeforeEnd, type Region, type RegionId } from "./region/region.ts";
import { SortedRegions } from "./region/sorted-regions.ts";
import { type SharedTs, type Timed, Timestamps, timestampOf } from "./shared-timestamps.ts";
import { earliest, latest, type Timestamp, timestampMax } from "./timestamp.ts";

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

/** The safe timestamp of the idle regions that one store leads. */
export type SharedSafeTs = SharedTs<Replica>;

interface Replica extends Timed<Replica> {
  readonly startKey: Key;
  readonly region: Region;
  /** The promises whose index has not been applied yet, oldest first. */
  pending: ResolvedTs[];
  /** See `dataMark`. */
  mark: number;
}

/** The limit of pending promises per replica. Beyond it, the newest replaces the one before. */
const pendingMax = 8;

export class SafeTimestamps {
  readonly #replicas = new Map<RegionId, Replica>();
  readonly #sorted = new SortedRegions<Replica>();
  readonly #times = new Timestamps<Replica>();
  #latestMark = -1;

  /** No replica has a later `dataMark`. */
  get latestMark(): number {
    return this.#latestMark;
  }

  /** Like `update`, given all the store's regions. */
  setRegions(regions: readonly Region[], mark: number, mayBeRestored: boolean): void {
    const changes = new Map<RegionId, Region | null>();
    for (const id of this.#replicas.keys()) changes.set(id, null);
    for (const region of regions) changes.set(region.id, region);
    this.update(changes, mark, mayBeRestored);
  }

  /**
   * Follows splits, merges, snapshots and removals, which are null. `mark` is recorded for regions with
   * new keys and, if `mayBeRestored`, for every region that has changed.
   */
  update(
    changes: ReadonlyMap<RegionId, Region | null>,
    mark: number,
    mayBeRestored: boolean,
  ): void {
    const removed: Replica[] = [];
    const added: Replica[] = [];
    for (const [id, region] of changes) {
      const same = this.#replicas.get(id);
      if (same?.region === region) continue;
      if (same !== undefined) removed.push(same);
      if (region === null) continue;
      const inherited = inherit(region, this.#sorted.from(region.startKey)) ?? { ownTs: 0n, mark };
      added.push({
        startKey: region.startKey,
        region,
        ownTs: inherited.ownTs,
        shared: [],
        pending: same?.pending ?? [],
        mark: mayBeRestored ? mark : inherited.mark,
      });
    }
    for (const replica of removed) {
      this.#replicas.delete(replica.region.id);
      this.#sorted.delete(replica.startKey);
      this.#times.delete(replica);
    }
    for (const replica of added) {
      this.#replicas.set(replica.region.id, replica);
      this.#sorted.set(replica);
      this.#times.add(replica);
      this.#latestMark = Math.max(this.#latestMark, replica.mark);
    }
  }

  /**
   * Makes the replica follow this shared timestamp instead of any other, until its region changes. Returns
   * false if it has another epoch version.
   */
  join(id: RegionId, version: number, shared: SharedSafeTs): boolean {
    const replica = this.#replicas.get(id);
    if (replica?.region.epoch.version !== version) return false;
    for (const other of replica.shared) if (other !== shared) this.#times.leave(replica, other);
    this.#times.join(replica, shared);
    return true;
  }

  leave(id: RegionId, shared: SharedSafeTs): void {
    const replica = this.#replicas.get(id);
    if (replica !== undefined) this.#times.leave(replica, shared);
  }

  follows(id: RegionId, shared: SharedSafeTs): boolean {
    return this.#replicas.get(id)?.shared.includes(shared) ?? false;
  }

  /** Every replica is either among `separate`, or has one of the `shared` timestamps. */
  summarize(): { readonly separate: RegionId[]; readonly shared: Timestamp[] } {
    const { separate, shared } = this.#times.summarize(({ pending }) => pending.length > 0);
    return {
      separate: separate.map(({ region }) => region.id),
      shared: shared.map(({ timestamp }) => timestamp),
    };
  }

  /** Records a promise. `applied` is the index that readers of the replica's data see. */
  add(resolved: ResolvedTs, applied: number): void {
    const replica = this.#replicas.get(resolved.regionId);
    if (replica === undefined) return;
    // Keeping the older ones lets a replica that is always behind still advance.
    if (replica.pending.length >= pendingMax) replica.pending.pop();
    replica.pending.push(resolved);
    this.#times.separate(replica);
    this.of(resolved.regionId, applied);
  }

  /** Returns the replica's safe timestamp, or 0 if it has none. */
  of(id: RegionId, applied: number): Timestamp {
    const replica = this.#replicas.get(id);
    if (replica === undefined) return 0n;
    if (replica.pending.length === 0) return timestampOf(replica);
    for (const { index, timestamp, version } of replica.pending) {
      // With another version, the promise may be about other keys than the replica has.
      const holds = index <= applied && version === replica.region.epoch.version;
      if (holds) this.#times.raise(replica, timestamp);
    }
    replica.pending = replica.pending.filter(({ index }) => index > applied);
    return timestampOf(replica);
  }

  /** Returns the mark from when the replica's data may last have come from another store. */
  dataMark(id: RegionId): number {
    return this.#replicas.get(id)?.mark ?? Infinity;
  }
}

/** Combines the old replicas in key order. Returns null unless they cover the whole region. */
function inherit(
  { epoch, endKey, startKey }: Region,
  old: Iterable<Replica>,
): Pick<Replica, "mark" | "ownTs"> | null {
  let ownTs = timestampMax;
  let mark = 0;
  let from: Key = startKey;
  for (const source of old) {
    const end = source.region.endKey;
    if (source.region.epoch.version > epoch.version) return null;
    if (Buffer.compare(source.startKey, from) > 0 || !isBeforeEnd(from, end)) return null;
    ownTs = earliest(ownTs, timestampOf(source));
    mark = Math.max(mark, source.mark);
    if (end === null || !isBeforeEnd(end, endKey)) return { ownTs, mark };
    from = end;
  }
  return null;
}

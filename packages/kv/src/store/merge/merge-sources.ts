// What one store knows about its frozen regions: which must be kept for their target, and whether
// their merge can still happen. It decides only from local state (ADR 0025).

import {
  type HeldRegions,
  isLaterEpoch,
  isMergedAway,
  mergedVersion,
  type Region,
  type RegionId,
} from "../../core/index.ts";
import type { WriteBatch } from "../../engine/engine.ts";
import { deleteDoubt, putDoubt } from "../store-records.ts";

export class MergeSources {
  readonly #held: HeldRegions;
  readonly #frozen = new Map<RegionId, Region>();
  /**
   * The frozen version of each source whose local target skipped the entry that decides the merge.
   */
  readonly #doubts: Map<RegionId, number>;

  constructor(held: HeldRegions, doubts: Map<RegionId, number>) {
    this.#held = held;
    this.#doubts = doubts;
  }

  get frozen(): readonly Region[] {
    return [...this.#frozen.values()];
  }

  /** Must be called with every new state of a local region. */
  track(region: Region): void {
    if (region.mergingInto === undefined) this.#frozen.delete(region.id);
    else this.#frozen.set(region.id, region);
  }

  /** Must be called with the batch that deletes a local region. */
  forget(batch: WriteBatch, id: RegionId): void {
    this.#frozen.delete(id);
    if (this.#doubts.delete(id)) deleteDoubt(batch, id);
  }

  /** Returns whether the local target may yet apply the commit, which needs the source's rows. */
  isPinned({ mergingInto }: Region): boolean {
    if (mergingInto === undefined) return false;
    const target = this.#held.byId(mergingInto.id);
    return target !== null && !isLaterEpoch(target.epoch, mergingInto.epoch);
  }

  /**
   * Returns the local regions that a snapshot of `region` destroys, or null if it overlaps one that
   * must stay.
   */
  displacedBy(region: Region): readonly Region[] | null {
    const others = this.#held
      .scan(region.startKey, region.endKey)
      .filter(({ id }) => id !== region.id);
    const mayGo = (other: Region) => {
      const isNeeded = this.isPinned(other) && other.mergingInto?.id !== region.id;
      return isMergedAway(other, region) && !isNeeded;
    };
    return others.every(mayGo) ? others : null;
  }

  /**
   * Must be called before a local region skips entries: it restores a snapshot of `next`, or is
   * destroyed if that is null. A commit may be among them, so its sources are then in doubt.
   */
  skipEntries(batch: WriteBatch, id: RegionId, next: Region | null): void {
    for (const source of this.#frozen.values()) {
      const target = source.mergingInto;
      if (target?.id !== id || !this.isPinned(source)) continue;
      if (next !== null && next.epoch.version < mergedVersion(source.epoch, target.epoch)) continue;
      this.#doubts.set(source.id, source.epoch.version);
      putDoubt(batch, source);
    }
  }

  /**
   * Returns true if the commit can never apply: the target has left the expected epoch without it.
   * `targetLeftAt` is the conf version of the target's tombstone on this store, or 0.
   */
  isAborted(source: Region, targetLeftAt: number): boolean {
    const { epoch, id, mergingInto } = source;
    if (mergingInto === undefined || this.#doubts.get(id) === epoch.version) return false;
    const target = this.#held.byId(mergingInto.id);
    if (target === null) return targetLeftAt > mergingInto.epoch.confVersion;
    return isLaterEpoch(target.epoch, mergingInto.epoch);
  }
}

// The regions that the scheduler must look at. Each set holds a region at most once, so the number of
// regions limits them. Nothing here is needed for safety: the patrol finds every region in the end.

import {
  type LabeledStore,
  type RegionId,
  type RuleSet,
  type StoreId,
  Sweep,
} from "../../core/index.ts";
import type { RegionState } from "../region-totals.ts";
import type { Regions } from "../regions.ts";

/** Plans for a region. Returns the name of the limit that its operator must wait for, or null. */
export type Visit = (id: RegionId) => string | null;

/** The limit of regions that one call takes from each source. */
const changedPerTick = 2_048;
const passPerTick = 1_024;
const patrolPerRound = 256;

export class RegionQueue {
  readonly #regions: Regions;
  readonly #visit: Visit;
  readonly #hasBudget: () => boolean;
  /** Regions whose operator has taken effect. They come first, because they hold up others. */
  readonly #urgent = new Set<RegionId>();
  readonly #changed = new Set<RegionId>();
  readonly #postponed = new Set<RegionId>();
  /** For each limit, the regions that wait for it, oldest first. */
  readonly #lines = new Map<string, Set<RegionId>>();
  /** Single passes over the regions of a store whose state has changed, or over all regions. */
  readonly #passes = new Map<StoreId | "all", Iterator<RegionId>>();
  readonly #patrol = new Sweep(() => this.#allIds());
  #stores: ReadonlyMap<StoreId, LabeledStore> | null = null;
  #rules: RuleSet | null = null;

  /** `hasBudget` returns false once the visits of a tick have cost enough. */
  constructor(regions: Regions, visit: Visit, hasBudget: () => boolean) {
    this.#regions = regions;
    this.#visit = visit;
    this.#hasBudget = hasBudget;
  }

  get isEmpty(): boolean {
    return this.#urgent.size + this.#changed.size + this.#passes.size === 0;
  }

  add(id: RegionId, isUrgent: boolean): void {
    (isUrgent ? this.#urgent : this.#changed).add(id);
  }

  /** The region is visited again with a later patrol. */
  postpone(id: RegionId): void {
    this.#postponed.add(id);
  }

  /** Starts passes over the regions that a change of the stores or of the rules concerns. */
  compare(stores: readonly LabeledStore[], rules: RuleSet): void {
    const known = this.#stores;
    let concernsAll = this.#rules !== rules;
    this.#stores = new Map(stores.map((store) => [store.id, store]));
    this.#rules = rules;
    // At PD's start, the first reports bring all regions here.
    if (known === null) return;
    for (const store of stores) {
      const before = known.get(store.id);
      const isSame = before !== undefined && stateOf(before) === stateOf(store);
      if (isSame && before.isEvicted === store.isEvicted) continue;
      this.#passes.set(store.id, this.#regions.onStore(store.id).regions.values());
      // Any region may have been waiting for such a store.
      concernsAll ||= !isSame && store.isUp && !store.isLeaving;
    }
    if (concernsAll) this.#passes.set("all", this.#allIds());
  }

  /** Visits the regions whose step has ended, and those whose limit has room again. */
  resume(): void {
    this.#take(this.#urgent, changedPerTick);
    for (const [limit, line] of [...this.#lines]) {
      if (!this.#hasBudget()) return;
      this.#take(line, passPerTick, limit);
      // The lines take turns, because the budget may not reach all of them.
      this.#lines.delete(limit);
      if (line.size > 0) this.#lines.set(limit, line);
    }
  }

  /** Visits the regions that have changed, or whose stores or rules have. */
  drain(): void {
    const stores = [...this.#passes.keys()].filter((each) => each !== "all");
    for (const store of stores) this.#pass(store, passPerTick / stores.length);
    this.#take(this.#changed, changedPerTick);
    if (stores.length === 0) this.#pass("all", passPerTick);
  }

  patrol(): void {
    this.#take(this.#postponed, patrolPerRound);
    for (let count = 0; count < patrolPerRound && this.#hasBudget(); count += 1) {
      const [id] = this.#patrol.take(1);
      if (id === undefined) return;
      this.#check(id);
    }
  }

  /** Stops at the first region that must still wait for `limit`, as those behind it would. */
  #take(ids: Set<RegionId>, countMax: number, limit?: string): void {
    let left = Math.min(countMax, ids.size);
    for (const id of ids) {
      if (left === 0 || !this.#hasBudget()) return;
      left -= 1;
      ids.delete(id);
      if (this.#check(id) === limit) return;
    }
  }

  #pass(key: StoreId | "all", countMax: number): void {
    const ids = this.#passes.get(key);
    for (let count = 0; ids !== undefined && count < countMax && this.#hasBudget(); count += 1) {
      const next = ids.next();
      if (next.done === true) {
        this.#passes.delete(key);
        return;
      }
      this.#check(next.value);
    }
  }

  #check(id: RegionId): string | null {
    const limit = this.#visit(id);
    if (limit !== null) this.#lines.set(limit, (this.#lines.get(limit) ?? new Set()).add(id));
    return limit;
  }

  *#allIds(): Generator<RegionId> {
    for (const { id } of this.#regions.values()) yield id;
  }
}

function stateOf({ isLeaving, isUp, labels, space }: LabeledStore): string {
  return JSON.stringify([isUp, isLeaving, space, [...labels]]);
}

/** Most reports bring only a new size or load, which no repair depends on. */
export function hasOnlyNewFigures(before: RegionState | null, after: RegionState | null): boolean {
  if (before === null || after === null || before.region !== after.region) return false;
  return before.leader === after.leader && before.pending.join() === after.pending.join();
}

// Evens out the stores' leaders by number, and their replicas by bytes (core/placement/shares.ts). It
// makes no store busy by doing so, because the hot region scheduler would undo that.

import type { Clock } from "@sampan/env";
import {
  type LabeledStore,
  type Region,
  type RegionId,
  type ReportedRegion,
  type StoreId,
  Sweep,
} from "../../core/index.ts";
import { busyWork } from "../../core/placement/hot-regions.ts";
import { crowded, isOnStore, peersLike, shareTolerance } from "../../core/placement/shares.ts";
import { leaderScore, type Move } from "../../core/region/next-operator.ts";
import { hotDegreeOf, workOf, writeWorkOf } from "../../core/region/region-stats.ts";
import type { StoreLimits } from "../operators/store-limits.ts";
import type { Regions } from "../regions.ts";
import type { Planner } from "../rules/planner.ts";
import type { Settings } from "../settings/settings.ts";
import type { ExpectedStore, Steps } from "./steps.ts";
import type { StoreShares } from "./store-shares.ts";

export interface BalancerDeps {
  readonly settings: Settings;
  readonly regions: Regions;
  readonly shares: StoreShares;
  readonly steps: Steps;
  readonly limits: StoreLimits;
  readonly planner: Planner;
  /** Returns whether the region needs no repair, and nothing else moves it or keeps it in place. */
  readonly isFree: (one: ReportedRegion) => boolean;
}

/** The search for leaders among a store's regions pauses after this many in a row that stay. */
const missesMax = 4_096;
/** It pauses sooner if the last two stores differed by only a few leaders. */
const missesPerLeader = 16;
const searchesPerTick = 1_024;
/** In each tick, the widest difference that a transfer has met is forgotten by this factor. */
const gapDecay = 0.9;
/** The unit of `leader-schedule-limit`. */
const transfersPerBatch = 16;
/** Replicas are chosen among this many regions at a time. */
const batchLength = 1_024;
/** Planning a move compares all stores. This is the limit of regions times stores for one tick. */
const comparisonsPerTick = 1_024;
/** After a move, the search for the next runs in every tick for this long, and not once a round. */
const eagerMs = 5_000;

export class Balancer {
  readonly #clock: Clock;
  readonly #deps: BalancerDeps;
  /** The stores whose leaders are out of balance, and how many more of their regions to try. */
  readonly #uneven = new Map<StoreId, number>();
  readonly #storeSweeps = new Map<StoreId, Sweep<RegionId>>();
  readonly #sweep: Sweep<Region>;
  /** The largest region is last and moves first, so that smaller ones can even out the remainder. */
  #batch: RegionId[] = [];
  #eagerUntilMs = 0;
  #transfersMax = 0;
  #widestGap = 0;
  #busy = { leaderWork: 0, writeWork: 0 };

  constructor(clock: Clock, deps: BalancerDeps) {
    this.#clock = clock;
    this.#deps = deps;
    this.#sweep = new Sweep(() => deps.regions.values());
  }

  get isActive(): boolean {
    return this.#uneven.size > 0 || this.#clock.monotonic() < this.#eagerUntilMs;
  }

  /** Starts a tick. */
  begin(): void {
    const { settings, shares, steps } = this.#deps;
    const batches = shares.awaitsReports ? 0 : settings.limitOf("balance-leader-scheduler");
    this.#transfersMax = batches * transfersPerBatch;
    if (this.#transfersMax === 0) this.#uneven.clear();
    this.#widestGap = this.#uneven.size === 0 ? 0 : gapDecay * this.#widestGap;
    const serving = steps.stores.filter(({ isLeaving, isUp }) => isUp && !isLeaving);
    this.#busy = {
      leaderWork: busyWork(
        serving.filter((each) => !each.isEvicted).map((each) => each.leaderWork),
      ),
      writeWork: busyWork(serving.map((each) => each.writeWork)),
    };
  }

  /** Transfers the region's leader if that evens out its stores. */
  offerLeader(one: ReportedRegion): void {
    const { isFree, planner, regions, steps } = this.#deps;
    const from = steps.store(one.leader);
    if (from === undefined || steps.transfers >= this.#transfersMax) return;
    const stats = regions.statsOf(one.region);
    const work = hotDegreeOf(stats) > 0 ? workOf(stats) : 0;
    const own = one.region.peers
      .flatMap(({ storeId }) => steps.store(storeId) ?? [])
      .filter((to) => to === from || !this.#overloads("leaderWork", work, from, to));
    const heir = planner.nextLeader(one, own, steps.stores);
    const to = steps.store(heir?.storeId ?? 0);
    if (heir === null || to === undefined) return;
    // Small differences wait for large ones, which would otherwise spread through all stores and back.
    const gap = leaderScore(from, true) - leaderScore(to, false);
    if (2 * gap < this.#widestGap || !isFree(one)) return;
    this.#widestGap = Math.max(this.#widestGap, gap);
    steps.add(one, { type: "hand-over", peer: heir.id });
    // In a large cluster the patrol meets few regions of one store, such as one that has restarted.
    const mean = regions.reportedCount / steps.stores.length;
    const store = mean - to.leaders >= from.leaders - mean ? to : from;
    this.#uneven.set(store.id, Math.min(missesMax, missesPerLeader * gap, store.peers + 1));
  }

  /** Fills the room that completed transfers have left. The uneven stores take turns. */
  moveLeaders(): void {
    const { planner, regions, steps } = this.#deps;
    let left = searchesPerTick;
    for (const [store, tries] of this.#uneven) {
      if (left === 0 || steps.transfers >= this.#transfersMax || !planner.hasBudget) return;
      left -= 1;
      this.#uneven.delete(store);
      if (tries > 1) this.#uneven.set(store, tries - 1);
      const sweep =
        this.#storeSweeps.get(store) ?? new Sweep(() => regions.onStore(store).regions.values());
      this.#storeSweeps.set(store, sweep);
      const one = this.#reported(sweep.take(1)[0]);
      if (one !== null) this.offerLeader(one);
    }
  }

  /** Starts as many moves as the limits allow, and leaves each store room for `reserved` copies. */
  moveReplicas(isRound: boolean, reserved: number): void {
    const { limits, planner, settings, shares, steps } = this.#deps;
    if (!isRound && this.#clock.monotonic() >= this.#eagerUntilMs) return;
    const movesMax = settings.limitOf("balance-region-scheduler");
    const copiesMax = settings.get("max-snapshot-count") - reserved;
    if (copiesMax <= 0 || shares.awaitsReports || shares.awaitsSizes) return;
    if (this.#batch.length === 0) {
      this.#batch = this.#sweep
        .take(batchLength)
        .toSorted((a, b) => shares.sizeOf(a) - shares.sizeOf(b))
        .map(({ id }) => id);
    }
    let left = Math.min(this.#batch.length, comparisonsPerTick / steps.stores.length);
    for (; left > 0 && steps.copying.size < movesMax && planner.hasBudget; left -= 1) {
      const one = this.#reported(this.#batch.at(-1));
      const move = one && this.#moveFor(one);
      // The batch waits for the best store. A replica that went to another would have to move again.
      if (move !== null && steps.copying.countOn(move.to) >= copiesMax) return;
      this.#batch.pop();
      if (one === null || move === null) continue;
      if (steps.copying.countOn(one.leader) >= copiesMax || !limits.takeMove(move)) continue;
      steps.beginMove(one, move);
      this.#eagerUntilMs = this.#clock.monotonic() + eagerMs;
    }
  }

  /** Returns the stores as the planner must compare them for the region's next step. */
  storesFor(region: Region, purpose: "balance" | "repair"): readonly LabeledStore[] {
    const { limits, regions, settings, shares, steps } = this.#deps;
    const tolerance = purpose === "balance" ? shareTolerance : 0;
    const copiesMax = purpose === "repair" ? settings.get("max-snapshot-count") : Infinity;
    const mayReceive = (id: StoreId) =>
      steps.copying.countOn(id) < copiesMax && limits.allows(id, "add-peer");
    const move = steps.moveOf(region.id);
    const weighing = { region, size: shares.sizeOf(region), regionCount: regions.count, tolerance };
    return steps.stores.map((store) => {
      // A move that has begun is finished, however the sizes have changed since.
      if (store.id === move?.to) return { ...store, peers: 0 };
      const isLimited = !isOnStore(region, store.id) && !mayReceive(store.id);
      return {
        ...store,
        peers: isLimited || store.id === move?.from ? crowded : peersLike(store, weighing),
      };
    });
  }

  #moveFor(one: ReportedRegion): Move | null {
    const { isFree, planner, regions, shares, steps } = this.#deps;
    const { region } = one;
    if (region.peers.length >= steps.stores.length || shares.awaitsSize(region) || !isFree(one))
      return null;
    const move = planner.nextMove(one, this.storesFor(region, "balance"));
    if (move === null) return null;
    const [from, to] = [steps.store(move.from), steps.store(move.to)];
    const stats = regions.statsOf(region);
    const work = stats.write.hotDegree > 0 ? writeWorkOf(stats) : 0;
    if (from === undefined || to === undefined) return null;
    return this.#overloads("writeWork", work, from, to) ? null : move;
  }

  #overloads(
    kind: "leaderWork" | "writeWork",
    work: number,
    from: ExpectedStore,
    to: ExpectedStore,
  ): boolean {
    return work > 0 && to[kind] + work > Math.max(this.#busy[kind], from[kind] + 1);
  }

  #reported(id: RegionId | undefined): ReportedRegion | null {
    const region = id === undefined ? null : this.#deps.regions.byId(id);
    return region && this.#deps.regions.reportedRegion(region);
  }
}

// Reports what is moving: the regions that have a running operator, and the stores that are being emptied
// or filled, with an estimate of the time left.

import type { Clock } from "@sampan/env";
import { type LabeledStore, type RegionId, type StoreId, weightMin } from "../../core/index.ts";
import { shareTolerance } from "../../core/placement/shares.ts";
import type { MovesReply, RegionMove, StoreMove } from "../../health/activity-replies.ts";
import { bytesOf } from "../region-totals.ts";
import type { Regions } from "../regions.ts";
import type { Scheduling } from "../schedule/scheduling.ts";
import type { Stores } from "../stores.ts";

export interface MovesDeps extends Pick<Scheduling, "merges" | "replicas" | "scheduler"> {
  readonly regions: Regions;
  readonly stores: Stores;
}

const listedMax = 100;
const rateWindowMs = 300_000;
const readingsApartMs = 5_000;
/** A store that lacks its share counts as filling for this long after it has last come closer. */
const fillingMs = 30_000;

interface Reading {
  readonly atMs: number;
  readonly left: number;
}

type RegionStep = Omit<RegionMove, "bytes" | "region_id">;

export class Moves {
  readonly #clock: Clock;
  readonly #deps: MovesDeps;
  /** By the kind of move and the store. The oldest is first. */
  #readings = new Map<string, readonly Reading[]>();

  constructor(clock: Clock, deps: MovesDeps) {
    this.#clock = clock;
    this.#deps = deps;
  }

  /** Notes what is left of each store's move, and returns the moves with their rates applied. */
  measure(): StoreMove[] {
    const nowMs = this.#clock.monotonic();
    const states = this.#deps.scheduler.storeStates();
    const before = this.#readings;
    this.#readings = new Map();
    const moves = states.flatMap((store) => this.#moveOf(store, states) ?? []);
    return moves.flatMap((move) => {
      const { kind, left, store_id: id } = move;
      const readings = (before.get(`${kind} ${id}`) ?? []).filter(
        ({ atMs }) => atMs >= nowMs - rateWindowMs,
      );
      const last = readings.at(-1);
      if (last === undefined || nowMs - last.atMs >= readingsApartMs)
        readings.push({ atMs: nowMs, left });
      this.#readings.set(`${kind} ${id}`, readings);
      const isCloser = readings.some((each) => each.atMs >= nowMs - fillingMs && each.left > left);
      if (kind === "filling" && !isCloser) return [];
      // The time before the move began to make progress says nothing about its rate.
      const most = Math.max(...readings.map((each) => each.left));
      const since = readings.findLast((each) => each.left === most);
      if (since === undefined || most <= left || move.stores_needed !== undefined) return move;
      return {
        ...move,
        seconds_left: Math.ceil((left * (nowMs - since.atMs)) / (most - left) / 1_000),
      };
    });
  }

  read(): MovesReply {
    const { regions } = this.#deps;
    const steps = this.#regionSteps();
    const listed = [...steps].slice(0, listedMax).flatMap(([id, step]) => {
      const region = regions.byId(id);
      return region === null
        ? []
        : { region_id: id, ...step, bytes: bytesOf(regions.statsOf(region)) };
    });
    return { stores: this.measure(), regions: listed, region_count: steps.size };
  }

  #moveOf(store: LabeledStore, all: readonly LabeledStore[]): StoreMove | null {
    const { regions, replicas, stores } = this.#deps;
    const { id: store_id, leaders, peers } = store;
    const bytesOn = (id: StoreId) => regions.onStore(id).regionBytes;
    const staying = all.filter(({ isLeaving, isUp }) => isUp && !isLeaving);
    if (store.isLeaving) {
      if (peers === 0) return null;
      const needed = replicas - new Set(staying.map(({ host }) => host)).size;
      const move = { store_id, left: peers, bytes_left: bytesOn(store_id) };
      return { ...move, kind: "removing", ...(needed > 0 && { stores_needed: needed }) };
    }
    if (leaders > 0 && stores.evicted().includes(BigInt(store_id))) {
      const hasTarget = staying.some(
        (each) => each.id !== store_id && !each.isEvicted && each.peers > 0,
      );
      return { store_id, kind: "evicting", left: leaders, ...(!hasTarget && { stores_needed: 1 }) };
    }
    if (!store.isUp) return null;
    // Each site usually holds its own copy, so a store gets its regions from the others in its site.
    const site = staying.filter(({ labels }) => labels.get("zone") === store.labels.get("zone"));
    const group = site.length > 1 ? site : staying;
    const sum = (of: (each: LabeledStore) => number) =>
      group.reduce((total, each) => total + of(each), 0);
    const weightOf = ({ regionWeight = 1 }: LabeledStore) => Math.max(regionWeight, weightMin);
    const share = weightOf(store) / sum(weightOf);
    const left = Math.floor(share * sum((each) => each.peers)) - peers;
    if (left <= shareTolerance * peers) return null;
    const bytes = Math.round(share * sum(({ id }) => bytesOn(id))) - bytesOn(store_id);
    return { store_id, kind: "filling", left, bytes_left: Math.max(0, bytes) };
  }

  /** The scheduler's limits bound each of these lists. */
  #regionSteps(): ReadonlyMap<RegionId, RegionStep> {
    const { merges, scheduler } = this.#deps;
    const steps = new Map<RegionId, RegionStep>();
    const add = (id: RegionId, step: RegionStep) => steps.has(id) || steps.set(id, step);
    for (const { from, region, to } of scheduler.copies())
      add(region, { kind: "copy", ...storeFields(from ?? this.#leavingStoreOf(region), to) });
    for (const { one, plan } of scheduler.steps()) {
      const { id, peers } = one.region;
      if (plan.type === "hand-over") {
        const to = peers.find((peer) => peer.id === plan.peer)?.storeId;
        add(id, { kind: "leader", ...storeFields(one.leader, to) });
      } else add(id, { kind: plan.type === "split" ? "split" : "peers" });
    }
    for (const { source } of merges.pairs) add(source, { kind: "merge" });
    for (const { goal, name, region } of scheduler.operators.all)
      add(region.id, {
        kind: "keys" in goal ? "split" : name.endsWith("leader") ? "leader" : "peers",
      });
    return steps;
  }

  #leavingStoreOf(id: RegionId): StoreId | undefined {
    const { regions, stores } = this.#deps;
    return regions.byId(id)?.peers.find(({ storeId }) => stores.isLeaving(storeId))?.storeId;
  }
}

function storeFields(from: StoreId | undefined, to: StoreId | undefined) {
  return {
    ...(from !== undefined && { from_store: from }),
    ...(to !== undefined && { to_store: to }),
  };
}

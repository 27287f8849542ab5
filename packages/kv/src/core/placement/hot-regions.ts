// Chooses how to relieve the store whose leaders have the most work, like PD's hot region scheduler.
// In order of cost: transfer a leader, move a leader's replica, or split a region that is too busy to
// move as a whole. A store that follows too many written regions gives one of them away.

import { staysVoter } from "../region/change-peers.ts";
import { closeness, least, type Move, type ReportedRegion } from "../region/next-operator.ts";
import type { Region, StoreId } from "../region/region.ts";
import {
  hotDegreeOf,
  noFlow,
  type RegionLoad,
  workOf,
  writeWorkOf,
} from "../region/region-stats.ts";
import { replicaBeside } from "./hosts.ts";
import type { LabeledStore } from "./layout.ts";
import { isOnStore } from "./shares.ts";

export interface LoadedRegion extends ReportedRegion {
  readonly load: RegionLoad;
}

export type HotPlan =
  /** The region's leader is to be on this store. Without a peer there, its replica moves too. */
  | { readonly type: "move"; readonly region: LoadedRegion; readonly to: StoreId }
  | { readonly type: "split"; readonly region: LoadedRegion; readonly key: Uint8Array };

export interface HotInput {
  readonly regions: readonly LoadedRegion[];
  readonly stores: readonly LabeledStore[];
  readonly mayChange: (region: LoadedRegion) => boolean;
  /** Returns whether the region would still meet its placement rules. */
  readonly mayLeadAt: (region: LoadedRegion, to: StoreId) => boolean;
}

/** A store with less work than this, in requests per second, needs no relief. */
const busyWorkMin = 200;
/** Nor does one within this factor of the mean. */
const tolerance = 1.25;
/** A region with less work is not split, as in TiKV. */
const splitWorkMin = 3000;
/** The first hot window may be a burst, or cover only part of the time since a leader change. */
const hotDegreeMin = 2;
/** Only this many of a store's busiest regions are considered. */
const candidatesMax = 16;

/** Returns the work from which a store needs relief, given the work of each store. */
export function busyWork(works: readonly number[]): number {
  const mean = works.reduce((sum, each) => sum + each, 0) / Math.max(1, works.length);
  return Math.max(busyWorkMin, tolerance * mean);
}

/** Returns at most `limit` plans, each for another region. */
export function planHotRegions(input: HotInput, limit: number): readonly HotPlan[] {
  const stores = input.stores.filter((each) => each.isUp && !each.isLeaving && !each.isEvicted);
  const work = new Map(stores.map(({ id }) => [id, 0]));
  const workAt = (store: StoreId) => work.get(store) ?? 0;
  const add = (store: StoreId, more: number) => work.set(store, workAt(store) + more);
  for (const { leader, load } of input.regions) if (work.has(leader)) add(leader, workOf(load));
  const busyMin = busyWork([...work.values()]);
  const plans: HotPlan[] = [];
  while (plans.length < limit) {
    const busiest = least(stores, ({ id }) => [-workAt(id), id]);
    if (busiest === null || workAt(busiest.id) < busyMin) break;
    const candidates = input.regions
      .filter((one) => one.leader === busiest.id && hotDegreeOf(one.load) >= hotDegreeMin)
      .filter((one) => input.mayChange(one) && plans.every(({ region }) => region !== one))
      .toSorted((a, b) => workOf(b.load) - workOf(a.load))
      .slice(0, candidatesMax);
    const plan = relieve({ ...input, stores }, { busiest, candidates, workAt });
    if (plan === null) break;
    plans.push(plan);
    if (plan.type === "split") break;
    add(busiest.id, -workOf(plan.region.load));
    add(plan.to, workOf(plan.region.load));
  }
  return plans;
}

/** Returns a move of a follower off the store that replicates the most writes, if that store is busy. */
export function planHotFollower(
  input: Omit<HotInput, "mayLeadAt">,
  meetsRules: (region: LoadedRegion, move: Move) => boolean,
): (Move & { readonly region: LoadedRegion }) | null {
  const stores = input.stores.filter((each) => each.isUp && !each.isLeaving);
  const work = new Map<StoreId, number>();
  const workAt = (store: StoreId) => work.get(store) ?? 0;
  for (const { load, region } of input.regions) {
    for (const { storeId } of region.peers) work.set(storeId, workAt(storeId) + writeWorkOf(load));
  }
  const from = least(stores, ({ id }) => [-workAt(id), id])?.id;
  if (from === undefined || workAt(from) < busyWork(stores.map(({ id }) => workAt(id))))
    return null;
  const candidates = input.regions
    .filter(({ leader, region }) => leader !== from && isOnStore(region, from))
    .filter((one) => one.load.write.hotDegree >= hotDegreeMin && input.mayChange(one))
    .toSorted((a, b) => writeWorkOf(b.load) - writeWorkOf(a.load))
    .slice(0, candidatesMax);
  for (const one of candidates) {
    const targets = stores
      .filter(
        ({ id, isEvicted }) =>
          !isEvicted && helps(writeWorkOf(one.load), workAt(from) - workAt(id)),
      )
      .filter((to) => !isOnStore(one.region, to.id) && canTake(stores, one.region, from, to));
    const to = least(targets, ({ id }) => [workAt(id), id])?.id;
    if (to !== undefined && meetsRules(one, { from, to })) return { region: one, from, to };
  }
  return null;
}

/** A move must leave the two stores clearly closer, or noise would move the region back. */
function helps(work: number, gap: number): boolean {
  return 3 * work < 2 * gap && 20 * work > gap;
}

interface Relief {
  readonly busiest: LabeledStore;
  readonly candidates: readonly LoadedRegion[];
  readonly workAt: (store: StoreId) => number;
}

function relieve(input: HotInput, { busiest, candidates, workAt }: Relief): HotPlan | null {
  const options = candidates.flatMap((region) => {
    return input.stores
      .filter(
        (store) => store !== busiest && canTake(input.stores, region.region, region.leader, store),
      )
      .map(({ hasBusyHost = false, id: to }) => {
        const isCopy = region.region.peers.every(({ storeId }) => storeId !== to);
        return {
          region,
          to,
          isCopy,
          hasBusyHost,
          work: workOf(region.load),
          gap: workAt(busiest.id) - workAt(to),
        };
      });
  });
  const move = options
    .filter(({ gap, work }) => helps(work, gap))
    .toSorted((a, b) => Number(a.isCopy) - Number(b.isCopy) || b.gap - a.gap)
    .find(({ region, to }) => input.mayLeadAt(region, to));
  if (move !== undefined) return { type: "move", region: move.region, to: move.to };
  // The parts of a region share fewer frames, so they cost more CPU time than the whole. That pays only if
  // this store's thread or machine is the bottleneck, and the other store has a core for its part.
  if (busiest.hasIdleThread === true && busiest.hasBusyHost !== true) return null;
  for (const { gap, hasBusyHost, isCopy, region, to, work } of options) {
    if (hasBusyHost) continue;
    const key = region.load.splitKey;
    // A follower already stores every write, so there a split only makes them dearer.
    const gain = isCopy ? work : work - 2 * workOf({ ...region.load, read: noFlow });
    const isTooBusy = gain >= splitWorkMin && 3 * work >= 2 * gap && 5 * gap > workAt(busiest.id);
    if (key !== null && isTooBusy && input.mayLeadAt(region, to))
      return { type: "split", region, key };
  }
  return null;
}

/** A store takes a new replica only if it has the space, and is no closer to the other replicas. */
function canTake(
  stores: readonly LabeledStore[],
  region: Region,
  source: StoreId,
  to: LabeledStore,
): boolean {
  const own = region.peers.find(({ storeId }) => storeId === to.id);
  if (own !== undefined) return staysVoter(own);
  const placed = region.peers.flatMap((peer) => {
    const store = stores.find(({ id }) => id === peer.storeId);
    return store === undefined ? [] : [{ peer, store }];
  });
  const from = placed.find(({ store }) => store.id === source);
  if (from === undefined || placed.length < region.peers.length) return false;
  const others = placed.filter((each) => each !== from);
  if (replicaBeside(to, others) !== undefined) return false;
  const hasSpace = (to.space ?? "ample") === "ample";
  return hasSpace && closeness(to, others) <= closeness(from.store, others);
}

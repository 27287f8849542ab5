// One round of a scatter. It repairs and balances the scatter's regions, and counts only them as the
// stores' load. One peer moves at a time, but many leaders.

import type { Clock } from "@sampan/env";
import {
  isJoint,
  type LabeledStore,
  type PeerId,
  type ReportedRegion,
  type StoreId,
} from "../../core/index.ts";
import type { StoreLimits } from "../operators/store-limits.ts";
import type { Regions } from "../regions.ts";
import { Planner } from "../rules/planner.ts";
import type { Rules } from "../rules/rules.ts";
import type { Settings } from "../settings/settings.ts";
import type { Scatter } from "./scatters.ts";
import type { Steps } from "./steps.ts";
import { canCatchUp } from "./store-states.ts";

export interface ScatterDeps {
  readonly regions: Regions;
  readonly rules: Rules;
  readonly settings: Settings;
  readonly steps: Steps;
  readonly limits: StoreLimits;
  /** Returns whether the region's leader may be sent a step. */
  readonly isIdle: (one: ReportedRegion) => boolean;
}

/** After planning this many regions, PD serves its requests. */
const fitsPerYield = 16;

export async function runScatterRound(
  clock: Clock,
  deps: ScatterDeps,
  scatter: Scatter,
): Promise<void> {
  const { isIdle, limits, regions, rules, settings, steps } = deps;
  const { size } = scatter.regions;
  const own = [...scatter.regions].flatMap((id) => regions.byId(id) ?? []);
  const reported = own.flatMap((region) => regions.reportedRegion(region) ?? []);
  let stores = countingOnly(reported, steps.stores);
  const isQuiet = own.every(
    ({ id, peers }) => !steps.has(id) && !steps.copying.has(id) && !isJoint(peers),
  );
  // A peer that is catching up, as after a split, cannot take its share of the leaders yet.
  const isCatchingUp = ({ pending, region }: ReportedRegion) =>
    region.peers.some(({ id, storeId }) => pending.includes(id) && canCatchUp(stores, storeId));
  let isDone = isQuiet && reported.length === own.length && !reported.some(isCatchingUp);
  const isBusy = (store: StoreId) =>
    steps.copying.countOn(store) >= settings.get("max-snapshot-count");
  let hasAdded = false;
  for (const [at, one] of reported.entries()) {
    if (at % fitsPerYield === fitsPerYield - 1) {
      await steps.flush();
      await clock.sleep(0);
    }
    if (!isIdle(one)) continue;
    // The shared planner caches results for the load of the whole cluster.
    const planner = new Planner(rules);
    const mayBalance: boolean = isQuiet && !hasAdded;
    const plan = planner.repair(one, stores) ?? (mayBalance ? planner.balance(one, stores) : null);
    if (plan === null) continue;
    isDone = false;
    if (plan.type === "add" && (hasAdded || isBusy(one.leader) || isBusy(plan.storeId))) continue;
    if (!steps.hasRoom(one.leader) || limits.take(one.region, plan) !== null) continue;
    if (plan.type === "add") hasAdded = true;
    if (plan.type === "hand-over") stores = afterLeaderTransfer(stores, one, plan.peer);
    steps.add(one, plan);
  }
  if (isDone && scatter.regions.size === size) scatter.isRunning = false;
}

function countingOnly(
  reported: readonly ReportedRegion[],
  stores: readonly LabeledStore[],
): readonly LabeledStore[] {
  const peers = new Map<StoreId, number>();
  const leaders = new Map<StoreId, number>();
  for (const { leader, region } of reported) {
    leaders.set(leader, (leaders.get(leader) ?? 0) + 1);
    for (const { storeId } of region.peers) peers.set(storeId, (peers.get(storeId) ?? 0) + 1);
  }
  return stores.map((store) => ({
    ...store,
    peers: peers.get(store.id) ?? 0,
    leaders: leaders.get(store.id) ?? 0,
  }));
}

/** Counts a transfer in advance, or all leaders would move to the same store. */
function afterLeaderTransfer(
  stores: readonly LabeledStore[],
  { leader, region }: ReportedRegion,
  heir: PeerId,
): readonly LabeledStore[] {
  const to = region.peers.find(({ id }) => id === heir)?.storeId;
  return stores.map((store) => {
    const gain = Number(store.id === to) - Number(store.id === leader);
    return { ...store, leaders: store.leaders + gain };
  });
}

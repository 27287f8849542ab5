// Turns the plans of core/placement/hot-regions.ts into operators. After a change it waits until the
// new leaders have reported their load.

import type { Env } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import {
  currentGoal,
  type HotPlan,
  hotDegreeOf,
  type LoadedRegion,
  loadWindowMs,
  planHotRegions,
  type Region,
  type RegionId,
  type ReportedRegion,
  type StoreId,
  withPeerMoved,
} from "../../core/index.ts";
import { planHotFollower } from "../../core/placement/hot-regions.ts";
import { isOnStore } from "../../core/placement/shares.ts";
import type { Move } from "../../core/region/next-operator.ts";
import type { OperatorRequest } from "../operators/operators.ts";
import type { Regions } from "../regions.ts";
import { Planner } from "../rules/planner.ts";
import type { Rules } from "../rules/rules.ts";
import type { Settings } from "../settings/settings.ts";
import type { Scheduler } from "./scheduler.ts";

export interface HotDeps {
  readonly regions: Regions;
  readonly hot: ReadonlySet<RegionId>;
  readonly rules: Rules;
  readonly settings: Pick<Settings, "limitOf">;
  readonly scheduler: Pick<Scheduler, "isSettled" | "operators" | "storeStates">;
  /** Returns false for a region that is being merged, or that a label keeps in place. */
  readonly isMovable: (region: Region) => boolean;
}

const intervalMs = 2_000;
/** A new leader's first window is partial, and its second ends within this time. */
const settleMs = 2 * loadWindowMs + intervalMs;

/** Returns the set of the hot regions, which the reports keep up to date. */
export function followHotRegions(regions: Regions): ReadonlySet<RegionId> {
  const hot = new Set<RegionId>();
  regions.onChange((before, after) => {
    if (after !== null && hotDegreeOf(after.stats) > 0) hot.add(after.region.id);
    else if (before !== null) hot.delete(before.region.id);
  });
  return hot;
}

/** Runs until the signal is aborted. */
export function scheduleHotRegions(env: Env, deps: HotDeps, signal: AbortSignal): Promise<void> {
  const { clock } = env;
  const { operators } = deps.scheduler;
  let dueMs = 0;
  const run = (): undefined => {
    if (operators.all.some(({ kind }) => kind === "hot-region"))
      dueMs = clock.monotonic() + settleMs;
    if (clock.monotonic() < dueMs || !deps.regions.isBootstrapped) return;
    for (const operator of operatorsOf(deps)) {
      operators.add(operator);
      dueMs = clock.monotonic() + settleMs;
    }
  };
  return runPeriodically(clock, { intervalMs, delayMs: intervalMs, run }, signal);
}

function operatorsOf({
  hot,
  isMovable,
  regions,
  rules,
  scheduler,
  settings,
}: HotDeps): readonly OperatorRequest[] {
  const loaded = [...hot].flatMap((id): LoadedRegion[] => {
    const region = regions.byId(id);
    const reported = region && regions.reportedRegion(region);
    return reported === null ? [] : [{ ...reported, load: regions.statsOf(reported.region) }];
  });
  if (loaded.length === 0) return [];
  const stores = scheduler.storeStates();
  const planner = new Planner(rules);
  const mayChange = ({ pending, region }: LoadedRegion) =>
    pending.length === 0 && isMovable(region) && scheduler.isSettled(region);
  const mayLeadAt = (one: LoadedRegion, to: StoreId) =>
    planner.repair({ ...moved(one, { from: one.leader, to }), leader: to }, stores) === null;
  const limit = settings.limitOf("balance-hot-region-scheduler");
  const input = { regions: loaded, stores, mayChange, mayLeadAt };
  const plans = planHotRegions(input, limit);
  if (plans.length > 0 || limit === 0) return plans.map(operatorFor);
  const move = planHotFollower(
    input,
    (one, each) => planner.repair(moved(one, each), stores) === null,
  );
  if (move === null) return [];
  const { region } = move.region;
  const goal = withPeerMoved(currentGoal(region), move.from, move.to);
  return [{ kind: "hot-region", name: "move-hot-peer", region, goal }];
}

/** Returns the region as it would be after the move. Nothing moves to a store that has a peer. */
function moved(one: ReportedRegion, { from, to }: Move): ReportedRegion {
  if (isOnStore(one.region, to)) return one;
  const peers = one.region.peers.map((peer) =>
    peer.storeId === from ? { ...peer, storeId: to } : peer,
  );
  return { ...one, region: { ...one.region, peers } };
}

function operatorFor(plan: HotPlan): OperatorRequest {
  const { leader, region } = plan.region;
  const common = { kind: "hot-region", region } as const;
  if (plan.type === "split") {
    return { ...common, name: "split-hot-region", goal: { type: "split", keys: [plan.key] } };
  }
  const goal = { ...currentGoal(region), leader: plan.to };
  if (isOnStore(region, plan.to)) return { ...common, name: "transfer-hot-leader", goal };
  return { ...common, name: "move-hot-peer", goal: withPeerMoved(goal, leader, plan.to) };
}

// PD's scheduler. It sends each region's leader one step at a time, as chosen by the `Planner`. The next
// region heartbeat shows the result, and a lost step is sent again.
//
// A tick plans for the regions in the queue, and does nothing if there are none. Every fifth tick is a
// round, which also judges the stores and patrols a fixed number of regions.

import type { Env } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import {
  hotDegreeOf,
  type LabeledStore,
  type OperatorPlan,
  type Region,
  type RegionId,
  type ReportedRegion,
  type RuleSet,
  type StoreId,
} from "../../core/index.ts";
import type { Ids } from "../ids.ts";
import { Operators } from "../operators/operators.ts";
import { StoreLimits } from "../operators/store-limits.ts";
import type { Regions } from "../regions.ts";
import { Planner } from "../rules/planner.ts";
import type { Survey } from "../rules/rule-status.ts";
import type { Rules } from "../rules/rules.ts";
import type { Settings } from "../settings/settings.ts";
import type { Stores } from "../stores.ts";
import { Balancer } from "./balancer.ts";
import { hasOnlyNewFigures, RegionQueue } from "./region-queue.ts";
import { runScatterRound } from "./scatter-round.ts";
import { Scatters } from "./scatters.ts";
import { type SentStep, Steps, type StoreCommands, stepRetryMs } from "./steps.ts";
import { StoreShares } from "./store-shares.ts";
import { canCatchUp, silentMs, storeStates } from "./store-states.ts";

export { type StoreCommands, silentMs };

export interface SchedulerDeps {
  readonly settings: Settings;
  readonly ids: Ids;
  readonly regions: Regions;
  readonly stores: Stores;
  readonly commands: ReadonlyMap<StoreId, StoreCommands>;
  readonly rules: Rules;
  /** Returns true for a region that a merge is moving. The scheduler leaves it alone. */
  readonly isReserved?: (region: RegionId) => boolean;
  /** Returns false for a region that may move only to be repaired. */
  readonly isMovable?: (region: Region) => boolean;
}

interface SplitAttempt {
  readonly rules: RuleSet;
  readonly version: number;
  readonly at: number;
  readonly waitMs: number;
}

export interface SchedulerOptions {
  /** The number of replicas per region. */
  readonly replicas: number;
  /**
   * A store without a heartbeat for this long is down, and its replicas are recreated elsewhere.
   */
  readonly storeDownMs: number;
}

const tickMs = 100;
const ticksPerRound = 5;
const splitRetryMsMax = 60_000;
/** After surveying this many regions, PD serves its requests. */
const surveyedPerYield = 2_048;

export class Scheduler {
  readonly scatters: Scatters;
  readonly operators: Operators;
  readonly #limits: StoreLimits;
  readonly #env: Env;
  readonly #deps: SchedulerDeps;
  readonly #options: SchedulerOptions;
  readonly #startedAt: number;
  /** The monotonic time of each store's last heartbeat. */
  readonly #heartbeatAt = new Map<StoreId, number>();
  readonly #steps: Steps;
  readonly #queue: RegionQueue;
  readonly #balancer: Balancer;
  readonly #splits = new Map<RegionId, SplitAttempt>();
  readonly #planner: Planner;
  #lastStores: readonly LabeledStore[] = [];

  constructor(env: Env, deps: SchedulerDeps, options: SchedulerOptions) {
    this.#env = env;
    this.#deps = deps;
    this.#options = options;
    this.#planner = new Planner(deps.rules);
    this.scatters = new Scatters(env.clock);
    this.operators = new Operators(env, (region) => deps.regions.statsOf(region).mebibytes);
    this.#limits = new StoreLimits(env.clock, deps.settings);
    this.#startedAt = env.clock.monotonic();
    const shares = new StoreShares(env.clock, deps.regions);
    this.#steps = new Steps(env, { ...deps, shares });
    this.#queue = new RegionQueue(
      deps.regions,
      (id) => this.#visit(id),
      () => this.#planner.hasBudget,
    );
    this.#balancer = new Balancer(env.clock, {
      ...deps,
      shares,
      steps: this.#steps,
      limits: this.#limits,
      planner: this.#planner,
      isFree: (one) => this.#mayBalance(one),
    });
    deps.regions.onChange((before, after) => {
      const id = (after ?? before)?.region.id;
      if (id === undefined || hasOnlyNewFigures(before, after)) return;
      this.#queue.add(id, this.#steps.copying.has(id));
    });
  }

  /** Records a store heartbeat. */
  heard(store: StoreId): void {
    this.#heartbeatAt.set(store, this.#env.clock.monotonic());
  }

  /** Returns the time since the store's last heartbeat, or since PD started if there was none. */
  silenceMs(store: StoreId): number {
    return this.#env.clock.monotonic() - (this.#heartbeatAt.get(store) ?? this.#startedAt);
  }

  storeStates(): readonly LabeledStore[] {
    return storeStates({ ...this.#deps, silenceMs: (store) => this.silenceMs(store) });
  }

  /** Returns the steps that were sent and have not taken effect yet. */
  steps(): readonly SentStep[] {
    return this.#steps.running;
  }

  /** Returns the replicas that are being copied. `from` is known only for a move that balances. */
  copies(): readonly { region: RegionId; from: StoreId | undefined; to: StoreId | undefined }[] {
    return [...this.#steps.copying.entries()].map(([region, [, to]]) => {
      return { region, from: this.#steps.moveOf(region)?.from, to };
    });
  }

  async run(signal: AbortSignal): Promise<void> {
    let ticks = 0;
    const run = () =>
      this.#deps.regions.isBootstrapped ? this.#tick(ticks++ % ticksPerRound === 0) : undefined;
    await runPeriodically(
      this.#env.clock,
      { delayMs: ticksPerRound * tickMs, intervalMs: tickMs, run },
      signal,
    );
  }

  /**
   * Returns whether the region has been reported, has all its peers on stores that are up and
   * staying, and needs no operator apart from balancing. It uses the last round's store states.
   */
  isSettled(region: Region): boolean {
    const reported = this.#deps.regions.reportedRegion(region);
    const stores = this.#lastStores;
    const isHealthy = region.peers.every(({ storeId }) => {
      return stores.some(({ id, isLeaving, isUp }) => id === storeId && isUp && !isLeaving);
    });
    if (reported === null || !isHealthy || this.#splitKeys(region).length > 0) return false;
    if (this.operators.has(region.id) || this.#steps.copying.has(region.id)) return false;
    return this.#planner.repair(reported, stores) === null;
  }

  /** Compares regions, by default all, with their placement rules. */
  async survey(some?: readonly Region[]): Promise<Survey> {
    const { regions, rules } = this.#deps;
    const all = some ?? (regions.isBootstrapped ? regions.scan(Buffer.alloc(0), null, null) : []);
    const stores = this.storeStates();
    const planner = new Planner(rules);
    const surveyed = new Map<string, Survey["regions"][number]>();
    for (const [at, region] of all.entries()) {
      if (planner.shouldYield() || (at + 1) % surveyedPerYield === 0)
        await this.#env.clock.sleep(0);
      const mustSplit = this.#deps.rules.current.splitKeys(region).length > 0;
      const one = mustSplit ? null : regions.reportedRegion(region);
      const { fits = false, operator = null } = one === null ? {} : planner.check(one, stores);
      const isMoving = mustSplit || operator !== null;
      const kind = mustSplit
        ? `${region.id}`
        : `${rules.current.rangeIndex(region.startKey)} ${fits} ${isMoving}`;
      surveyed.set(kind, { region, fits, isMoving, count: 1 + (surveyed.get(kind)?.count ?? 0) });
    }
    return { stores, regions: [...surveyed.values()] };
  }

  async #tick(isRound: boolean): Promise<void> {
    const [balancer, queue, steps] = [this.#balancer, this.#queue, this.#steps];
    if (isRound) await this.#beginRound();
    for (const id of steps.takeEnded()) queue.add(id, true);
    if (!isRound && queue.isEmpty && !balancer.isActive) return;
    // No report arrives until the flush, so all plans of a tick see the same state.
    steps.expect(this.#lastStores);
    balancer.begin();
    this.#planner.renewBudget(steps.stores.length);
    queue.resume();
    this.#planner.renewBudget(steps.stores.length);
    queue.drain();
    if (isRound) queue.patrol();
    this.#planner.renewBudget(steps.stores.length);
    balancer.moveLeaders();
    // Scatters come before other moves, because clients wait for them.
    const scatters = this.scatters.running();
    balancer.moveReplicas(isRound, scatters.length);
    await steps.flush();
    for (const scatter of isRound ? scatters : []) {
      const isIdle = (one: ReportedRegion) => this.#isIdle(one);
      await runScatterRound(
        this.#env.clock,
        { ...this.#deps, steps, limits: this.#limits, isIdle },
        scatter,
      );
      await steps.flush();
    }
  }

  async #beginRound(): Promise<void> {
    const { regions, rules } = this.#deps;
    const stores = this.storeStates();
    this.#lastStores = stores;
    this.#planner.begin(stores);
    this.#queue.compare(stores, rules.current);
    // This includes the operators that end now, whose regions may need a repair.
    for (const { region } of this.operators.all) this.#queue.add(region.id, true);
    this.operators.prune(
      (id) => regions.byId(id) !== null,
      (id) => {
        const region = regions.byId(id);
        return region !== null && hotDegreeOf(regions.statsOf(region)) > 0;
      },
    );
    // A store's peer count is known only after every region has been reported.
    if (regions.reportedCount === regions.count) await this.#buryEmpty(stores);
  }

  /** Plans the region's next step. Returns the name of the limit that it must wait for, or null. */
  #visit(id: RegionId): string | null {
    const { commands, isReserved, regions } = this.#deps;
    const steps = this.#steps;
    const region = regions.byId(id);
    if (region === null) {
      for (const known of [steps.copying, this.#splits, this.scatters]) known.delete(id);
      return null;
    }
    const one = regions.reportedRegion(region);
    if (one === null || steps.has(id)) return null;
    const isTaken = isReserved?.(id) === true || this.scatters.of(id)?.isRunning === true;
    if (isTaken || this.operators.has(id) || !this.#isHeard(one.leader)) steps.endMove(id);
    this.#countCopy(one);
    if (isTaken || this.operators.has(id)) this.#queue.postpone(id);
    if (!commands.has(one.leader) || isReserved?.(id)) return null;
    if (this.operators.has(id)) return this.#advanceOperator(one);
    if (!this.#isIdle(one)) return null;
    if (!steps.hasRoom(one.leader)) return `steps ${one.leader}`;
    return this.#splitAtRules(one) || isTaken ? null : this.#repair(one);
  }

  #repair(one: ReportedRegion): string | null {
    const { pending, region } = one;
    const steps = this.#steps;
    const move = steps.moveOf(region.id);
    // The stores' sizes do not decide whether a step is needed, so they are weighed only if one is.
    let plan = move === undefined ? this.#planner.repair(one, steps.stores) : null;
    // A transfer may prepare the leader's removal, so it must be weighed as that removal will be.
    const isEviction = plan?.type === "hand-over" && steps.store(one.leader)?.isEvicted === true;
    if (
      move !== undefined ||
      (plan !== null && !isEviction && this.#copyLimit(one, plan) === null)
    ) {
      plan = this.#planner.repair(one, this.#balancer.storesFor(region, "repair"));
    }
    const mayGoOn = plan === null ? pending.length > 0 : plan.type !== "add";
    if (move !== undefined && !(mayGoOn && canCatchUp(steps.stores, move.to))) {
      steps.endMove(region.id);
      this.#queue.add(region.id, true);
      return null;
    }
    if (plan === null) {
      this.#balancer.offerLeader(one);
      return null;
    }
    const limit =
      this.#copyLimit(one, plan) ??
      (plan.type === "add" && this.#isBusy(plan.storeId) ? `copies to ${plan.storeId}` : null) ??
      (move === undefined ? this.#limits.take(region, plan) : null);
    if (limit === null) steps.add(one, plan);
    return limit;
  }

  /** Returns the limit that a repair must wait for, whichever store would get the replica. */
  #copyLimit({ leader, region }: ReportedRegion, plan: OperatorPlan): string | null {
    const { settings } = this.#deps;
    if (plan.type !== "add" && !removesVoter(region, plan)) return null;
    const repairsMax = settings.get("replica-schedule-limit");
    if (repairsMax === 0 || settings.get("max-snapshot-count") === 0) return "repairs";
    if (plan.type !== "add") return null;
    if (this.#isBusy(leader)) return `copies from ${leader}`;
    return this.#steps.copying.size - this.#steps.moves >= repairsMax ? "repairs" : null;
  }

  #isBusy(store: StoreId): boolean {
    return this.#steps.copying.countOn(store) >= this.#deps.settings.get("max-snapshot-count");
  }

  /** A copy whose leader is silent does not count, because it may never end. */
  #countCopy(one: ReportedRegion): void {
    const { leader, region } = one;
    const { copying } = this.#steps;
    const move = this.#steps.moveOf(region.id);
    if (move !== undefined) copying.set(region.id, [leader, move.to]);
    else if (this.#isAdding(one) && this.#isHeard(leader)) {
      const learners = region.peers.filter(({ role }) => role === "learner");
      copying.set(region.id, [leader, ...learners.map(({ storeId }) => storeId)]);
    } else copying.delete(region.id);
  }

  /** Sends the next step of the region's operator. Only the eviction of its leader comes first. */
  #advanceOperator(one: ReportedRegion): string | null {
    const steps = this.#steps;
    const repair = steps.store(one.leader)?.isEvicted
      ? this.#planner.repair(one, steps.stores)
      : null;
    const plan = repair?.type === "hand-over" ? repair : this.operators.next(one, steps.stores);
    if (plan === null) return null;
    const limit = plan.type === "split" ? null : this.#limits.take(one.region, plan);
    if (limit === null) steps.add(one, plan);
    return limit;
  }

  /** Returns whether the region's leader can be sent a step, and nothing else is changing the region. */
  #isIdle({ leader, region: { id } }: ReportedRegion): boolean {
    const { commands, isReserved } = this.#deps;
    if (commands.get(leader)?.applyOperator == null || !this.#isHeard(leader)) return false;
    return !this.#steps.has(id) && !this.operators.has(id) && !isReserved?.(id);
  }

  /** The steps for a silent leader would only use up the limits. */
  #isHeard(store: StoreId): boolean {
    return this.#steps.store(store)?.isUp === true || this.silenceMs(store) < silentMs;
  }

  #mayBalance(one: ReportedRegion): boolean {
    const { leader, region } = one;
    const steps = this.#steps;
    if (!this.#isIdle(one) || !steps.hasRoom(leader) || steps.copying.has(region.id)) return false;
    if (this.scatters.of(region.id) !== null || this.operators.isPinned(region.id)) return false;
    return (
      this.#deps.isMovable?.(region) !== false && this.#planner.repair(one, steps.stores) === null
    );
  }

  /**
   * Requests a split at the rule boundaries in the region, and returns whether it did. A store
   * refuses a boundary inside a key. So retries back off, and in between the region is repaired by
   * the rules for its first key.
   */
  #splitAtRules(one: ReportedRegion): boolean {
    const { region } = one;
    const keys = this.#splitKeys(region);
    if (keys.length === 0) return false;
    this.#queue.postpone(region.id);
    const now = this.#env.clock.monotonic();
    const { current: rules } = this.#deps.rules;
    const last = this.#splits.get(region.id);
    const isRetry = last?.rules === rules && last.version === region.epoch.version;
    if (isRetry && now < last.at + last.waitMs) return false;
    const waitMs = isRetry ? Math.min(2 * last.waitMs, splitRetryMsMax) : 2 * stepRetryMs;
    this.#splits.set(region.id, { rules, version: region.epoch.version, at: now, waitMs });
    this.#steps.add(one, { type: "split", keys });
    return true;
  }

  #splitKeys(region: Region): readonly Uint8Array[] {
    return this.#deps.rules.splitKeys(region);
  }

  /** Returns whether the region is getting a replica, or still has the one that it replaces. */
  #isAdding({ pending, region }: ReportedRegion): boolean {
    const { rules } = this.#deps;
    const { stores } = this.#steps;
    // A learner on a full store gets no snapshot, and may wait for good.
    const peers = region.peers.filter(({ role, storeId }) => {
      return role !== "learner" || stores.find(({ id }) => id === storeId)?.space !== "full";
    });
    const learners = peers.filter(({ role }) => role === "learner");
    if (rules.isBuiltIn(rules.current.rulesAt(region.startKey))) {
      return peers.length > this.#options.replicas || learners.length > 0;
    }
    // Under other rules a learner may be permanent. It counts only while it is catching up.
    return learners.some(({ id, storeId }) => pending.includes(id) && canCatchUp(stores, storeId));
  }

  async #buryEmpty(stores: readonly LabeledStore[]): Promise<void> {
    for (const { id, peers } of stores) {
      if (peers > 0 || !this.#deps.stores.isLeaving(id)) continue;
      await this.#deps.stores.bury(id);
      this.#env.log.info("a store left the cluster", { store: id });
    }
  }
}

function removesVoter({ peers }: Region, plan: OperatorPlan): boolean {
  return (
    plan.type === "remove" && peers.some(({ id, role }) => id === plan.peer && role === "voter")
  );
}

// PD's scheduler. It sends each region's leader one operator at a time, as chosen by
// the `Planner`. The next region heartbeat shows the result, and a lost operator is sent again.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import {
  type DiskSpace,
  defaultLocationLabels,
  diskSpaceOf,
  hostOf,
  hotDegreeOf,
  isJoint,
  type LabeledStore,
  type Operator,
  type OperatorPlan,
  type PeerId,
  type Region,
  type RegionId,
  type ReportedRegion,
  type RuleSet,
  type StoreId,
} from "../core/index.ts";
import { isHungScore, isSlowScore } from "../multiraft/slow-score.ts";
import type { Ids } from "./ids.ts";
import { Operators, type SplitPlan } from "./operators/operators.ts";
import { StoreLimits } from "./operators/store-limits.ts";
import type { Regions } from "./regions.ts";
import { Planner } from "./rules/planner.ts";
import type { Survey } from "./rules/rule-status.ts";
import type { Rules } from "./rules/rules.ts";
import { type Scatter, Scatters } from "./scatters.ts";
import { evictLeader, type Settings } from "./settings/settings.ts";
import type { StoreMessage, Stores } from "./stores.ts";

/** The commands that PD can send to a store. */
export interface StoreCommands {
  /** Splits a region at region keys. If that is not possible, the region is unchanged. */
  split(region: Region, keys: readonly Uint8Array[]): Promise<void>;
  /** Starts to split a region in the middle of its data. */
  halve?(region: Region): Promise<void>;
  /** Starts to merge a region that the store leads into its right neighbour. */
  merge?(source: Region, target: Region): Promise<void>;
  /** Applies an operator to a region that the store leads. Null for a standalone store. */
  readonly applyOperator: ((region: Region, operator: Operator) => Promise<void>) | null;
}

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

interface SentStep {
  readonly region: RegionId;
  readonly plan: OperatorPlan | SplitPlan;
  /** The region's fingerprint, and the monotonic time. */
  readonly name: string;
  readonly at: number;
}

export interface SchedulerOptions {
  /** The number of replicas per region. */
  readonly replicas: number;
  /**
   * A store without a heartbeat for this long is down, and its replicas are recreated elsewhere.
   */
  readonly storeDownMs: number;
}

const scheduleIntervalMs = 500;
/**
 * A store that misses heartbeats for this long is disconnected and gets no new peers or leaders.
 */
export const silentMs = 7_000;
/** An operator that has had no effect is resent after this long. */
const operatorRetryMs = 3_000;
const splitRetryMsMax = 60_000;
/** After planning this many regions of a scatter, PD serves its requests. */
const scatterFitsPerYield = 16;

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
  readonly #given = new Map<RegionId, SentStep>();
  readonly #splits = new Map<RegionId, SplitAttempt>();
  readonly #planner: Planner;
  /** Whether a region needed an operator in the last round. */
  #wasRepairing = false;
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
    const { regions } = this.#deps;
    const all = regions.scan(Buffer.alloc(0), null, null);
    return this.#storeStates(all.flatMap((region) => regions.reportedRegion(region) ?? []));
  }

  /** Returns the steps that were sent and have not taken effect yet. */
  steps(): readonly SentStep[] {
    const { regions } = this.#deps;
    return [...this.#given.values()].filter((step) => {
      const region = regions.byId(step.region);
      const reported = region === null ? null : regions.reportedRegion(region);
      return reported !== null && !this.#isDue(reported);
    });
  }

  async run(signal: AbortSignal): Promise<void> {
    const run = () => (this.#deps.regions.isBootstrapped ? this.#schedule() : undefined);
    await runPeriodically(
      this.#env.clock,
      { delayMs: scheduleIntervalMs, intervalMs: scheduleIntervalMs, run },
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
    if (this.operators.has(region.id)) return false;
    this.#planner.begin(stores);
    return this.#planner.repair(reported, stores) === null;
  }

  /** Compares regions, by default all, with their placement rules. */
  async survey(some?: readonly Region[]): Promise<Survey> {
    const { regions, rules } = this.#deps;
    const all = regions.isBootstrapped ? regions.scan(Buffer.alloc(0), null, null) : [];
    const stores = this.#storeStates(all.flatMap((each) => regions.reportedRegion(each) ?? []));
    const planner = new Planner(rules);
    const surveyed: Survey["regions"][number][] = [];
    for (const region of some ?? all) {
      if (planner.shouldYield()) await this.#env.clock.sleep(0);
      const mustSplit = this.#deps.rules.current.splitKeys(region).length > 0;
      const one = mustSplit ? null : regions.reportedRegion(region);
      const { fits = false, operator = null } = one === null ? {} : planner.check(one, stores);
      surveyed.push({ region, fits, isMoving: mustSplit || operator !== null });
    }
    return { stores, regions: surveyed };
  }

  async #schedule(): Promise<void> {
    const { commands, isMovable, isReserved, regions, rules, settings } = this.#deps;
    const all = regions.scan(Buffer.alloc(0), null, null);
    const reported = all.flatMap((region) => regions.reportedRegion(region) ?? []);
    let stores = this.#storeStates(reported);
    this.#lastStores = stores;
    this.#forgetOld();
    // A store's peer count is known only after every region has been reported.
    if (reported.length === all.length) await this.#buryEmpty(stores);
    // Balance one operator at a time. Otherwise all would move to the same store, and then back.
    let mayBalance = reported.every((one) => this.#isDue(one));
    let adding = all.filter((region) => this.#isAdding(region, stores)).length;
    // Each peer that is being added needs a snapshot of its region.
    const addingMax = settings.get("max-snapshot-count");
    const repairsMax = Math.min(addingMax, settings.get("replica-schedule-limit"));
    const movesMax = Math.min(addingMax, settings.limitOf("balance-region-scheduler"));
    const balances = {
      peers: movesMax > 0,
      leaders: settings.limitOf("balance-leader-scheduler") > 0,
    };
    const isQuiet = adding === 0 && !this.#wasRepairing;
    this.#wasRepairing = false;
    for (const scatter of this.scatters.running((id) => regions.byId(id) !== null)) {
      adding += await this.#scatter(scatter, adding < addingMax);
    }
    const planner = this.#planner;
    const ruleSet = rules.current;
    planner.begin(stores, balances);
    for (const one of reported) {
      if (planner.shouldYield()) await this.#env.clock.sleep(0);
      if (rules.current !== ruleSet) return;
      const { leader, region } = one;
      const store = commands.get(leader);
      if (store === undefined || !this.#isDue(one) || isReserved?.(region.id)) continue;
      if (this.operators.has(region.id)) {
        await this.#advanceOperator(one, store, stores);
        continue;
      }
      if (store.applyOperator === null) continue;
      if (this.#splitAtRules(one, store)) continue;
      const scatter = this.scatters.of(region.id);
      if (scatter?.isRunning) continue;
      const needed = planner.repair(one, stores);
      if (needed !== null) this.#wasRepairing = true;
      const isPinned = scatter !== null || this.operators.isPinned(region.id);
      const mayMove = mayBalance && !isPinned && isMovable?.(region) !== false;
      const plan = needed ?? (mayMove ? planner.balance(one, stores, isQuiet) : null);
      if (plan === null) continue;
      if (plan.type === "add" && adding >= (needed === null ? movesMax : repairsMax)) continue;
      if (repairsMax === 0 && removesVoter(region, plan)) continue;
      if (!this.#limits.take(region, plan)) continue;
      if (needed === null) mayBalance = false;
      if (plan.type === "add") adding += 1;
      if (plan.type === "hand-over") stores = afterLeaderTransfer(stores, one, plan.peer);
      this.#send(one, plan, store.applyOperator(region, await this.#operatorFor(plan)));
    }
  }

  #forgetOld(): void {
    const { regions } = this.#deps;
    const exists = (id: RegionId) => regions.byId(id) !== null;
    for (const sent of [this.#given, this.#splits]) {
      for (const id of sent.keys()) if (!exists(id)) sent.delete(id);
    }
    this.operators.prune(exists, (id) => {
      const region = regions.byId(id);
      return region !== null && hotDegreeOf(regions.statsOf(region)) > 0;
    });
  }

  /** Sends the next step of the region's operator. Only the eviction of its leader comes first. */
  async #advanceOperator(
    one: ReportedRegion,
    store: StoreCommands,
    stores: readonly LabeledStore[],
  ): Promise<void> {
    const { leader, region } = one;
    const isEvicted = stores.some((each) => each.id === leader && each.isEvicted);
    const repair = isEvicted ? this.#planner.repair(one, stores) : null;
    const plan = repair?.type === "hand-over" ? repair : this.operators.next(one, stores);
    if (plan?.type === "split") {
      const sending = plan.keys.length > 0 ? store.split(region, plan.keys) : store.halve?.(region);
      this.#send(one, plan, sending ?? Promise.resolve());
    } else if (plan !== null && store.applyOperator !== null && this.#limits.take(region, plan)) {
      this.#send(one, plan, store.applyOperator(region, await this.#operatorFor(plan)));
    }
  }

  /**
   * Runs one round of a scatter: repairs and balances its regions, counting only them as the stores'
   * load. One peer moves at a time, but many leaders. Returns the number of peers that it added.
   */
  async #scatter(scatter: Scatter, mayAdd: boolean): Promise<number> {
    const { commands, isReserved, regions, rules } = this.#deps;
    const { size } = scatter.regions;
    const own = [...scatter.regions].flatMap((id) => regions.byId(id) ?? []);
    const reported = own.flatMap((region) => regions.reportedRegion(region) ?? []);
    let stores = this.#storeStates(reported);
    const isMoving = (region: Region) => isJoint(region.peers) || this.#isAdding(region, stores);
    const isQuiet = reported.every((one) => this.#isDue(one) && !isMoving(one.region));
    // A peer that is catching up, as after a split, cannot take its share of the leaders yet.
    const isCatchingUp = ({ pending, region }: ReportedRegion) =>
      region.peers.some(({ id, storeId }) => pending.includes(id) && canCatchUp(stores, storeId));
    let isDone = isQuiet && reported.length === own.length && !reported.some(isCatchingUp);
    let added = 0;
    for (const [at, one] of reported.entries()) {
      if (at % scatterFitsPerYield === scatterFitsPerYield - 1) await this.#env.clock.sleep(0);
      const { leader, region } = one;
      const store = commands.get(leader);
      if (store?.applyOperator == null || !this.#isDue(one) || isReserved?.(region.id)) continue;
      if (this.operators.has(region.id)) continue;
      // The shared planner caches results for the load of the whole cluster.
      const planner = new Planner(rules);
      const mayBalance = isQuiet && added === 0;
      const plan =
        planner.repair(one, stores) ?? (mayBalance ? planner.balance(one, stores, true) : null);
      if (plan === null) continue;
      isDone = false;
      if (plan.type === "add" && (added > 0 || !mayAdd)) continue;
      if (!this.#limits.take(region, plan)) continue;
      if (plan.type === "add") added += 1;
      if (plan.type === "hand-over") stores = afterLeaderTransfer(stores, one, plan.peer);
      this.#send(one, plan, store.applyOperator(region, await this.#operatorFor(plan)));
    }
    if (isDone && scatter.regions.size === size) scatter.isRunning = false;
    return added;
  }

  /**
   * Requests a split at the rule boundaries in the region, and returns whether it did. A store
   * refuses a boundary inside a key. So retries back off, and in between the region is repaired by
   * the rules for its first key.
   */
  #splitAtRules(one: ReportedRegion, store: StoreCommands): boolean {
    const { region } = one;
    const keys = this.#splitKeys(region);
    if (keys.length === 0) return false;
    const now = this.#env.clock.monotonic();
    const { current: rules } = this.#deps.rules;
    const last = this.#splits.get(region.id);
    const isRetry = last?.rules === rules && last.version === region.epoch.version;
    if (isRetry && now < last.at + last.waitMs) return false;
    const waitMs = isRetry ? Math.min(2 * last.waitMs, splitRetryMsMax) : 2 * operatorRetryMs;
    this.#splits.set(region.id, { rules, version: region.epoch.version, at: now, waitMs });
    this.#send(one, { type: "split", keys }, store.split(region, keys));
    return true;
  }

  /** Records an operator as sent. Its result arrives in a region heartbeat. */
  #send(one: ReportedRegion, plan: OperatorPlan | SplitPlan, sending: Promise<void>): void {
    const env = this.#env;
    const region = one.region.id;
    this.#given.set(region, { region, plan, name: fingerprintOf(one), at: env.clock.monotonic() });
    const fields = plan.type === "split" ? { ...plan, keys: plan.keys.length } : plan;
    env.log.info("scheduling an operator for a region", { region, leader: one.leader, ...fields });
    sending.catch((error: unknown) => {
      if (!(error instanceof IoError)) throw error;
      env.log.debug("an operator for a region failed", { region, error: errorMessage(error) });
    });
  }

  #splitKeys(region: Region): readonly Uint8Array[] {
    return this.#deps.rules.splitKeys(region);
  }

  /** Returns whether the region counts towards `max-snapshot-count`. */
  #isAdding(region: Region, stores: readonly LabeledStore[]): boolean {
    const { regions, rules } = this.#deps;
    // A learner on a full store gets no snapshot, and may wait for good.
    const peers = region.peers.filter(({ role, storeId }) => {
      return role !== "learner" || stores.find(({ id }) => id === storeId)?.space !== "full";
    });
    const learners = peers.filter(({ role }) => role === "learner");
    if (rules.isBuiltIn(rules.current.rulesAt(region.startKey))) {
      return peers.length > this.#options.replicas || learners.length > 0;
    }
    // Under other rules a learner may be permanent. It counts only while it is catching up.
    const pending = regions.reportedRegion(region)?.pending ?? [];
    return learners.some(({ id, storeId }) => pending.includes(id) && canCatchUp(stores, storeId));
  }

  async #buryEmpty(stores: readonly LabeledStore[]): Promise<void> {
    for (const { id, peers } of stores) {
      if (peers > 0 || !this.#deps.stores.isLeaving(id)) continue;
      await this.#deps.stores.bury(id);
      this.#env.log.info("a store left the cluster", { store: id });
    }
  }

  /**
   * Returns true if the region's last operator has taken effect or timed out, or if it had none.
   */
  #isDue(reported: ReportedRegion): boolean {
    const given = this.#given.get(reported.region.id);
    if (given === undefined || given.name !== fingerprintOf(reported)) return true;
    return this.#env.clock.monotonic() - given.at >= operatorRetryMs;
  }

  async #operatorFor(wish: OperatorPlan): Promise<Operator> {
    if (wish.type !== "add") return wish;
    const [id = 0] = await this.#deps.ids.allocate(1);
    return { type: "add", peer: { id, storeId: wish.storeId } };
  }

  #storeStates(reported: readonly ReportedRegion[]): readonly LabeledStore[] {
    const peers = new Map<StoreId, number>();
    const leaders = new Map<StoreId, number>();
    for (const { leader, region } of reported) {
      leaders.set(leader, (leaders.get(leader) ?? 0) + 1);
      for (const { storeId } of region.peers) peers.set(storeId, (peers.get(storeId) ?? 0) + 1);
    }
    const present = this.#deps.stores.all().filter(({ id }) => !this.#deps.stores.hasLeft(id));
    const { settings } = this.#deps;
    const evicted = settings.pauseOf(evictLeader) === null ? this.#deps.stores.evicted() : [];
    const spaceOf = this.#diskSpaces(present);
    return present.map((store) => {
      const id = Number(store.id);
      const labels = new Map(store.labels?.map(({ key = "", value = "" }) => [key, value]));
      const silence = this.silenceMs(id);
      const slowScore = this.#deps.stores.slowScoreOf(store.id);
      // A slow store moves its own leaders, if others are faster. PD only gives it none back.
      const isAvoided = !leaders.has(id) && isSlowScore(slowScore);
      const space = spaceOf(store);
      const { leaderWeight, regionWeight } = settings.ofStore(id);
      return {
        id,
        peers: peers.get(id) ?? 0,
        leaders: leaders.get(id) ?? 0,
        isUp: silence < silentMs && !isHungScore(slowScore),
        isLeaving:
          this.#deps.stores.isLeaving(id) || silence >= settings.get("max-store-down-time"),
        isEvicted: evicted.includes(store.id) || isAvoided || space === "full",
        space,
        leaderWeight,
        regionWeight,
        host: hostOf(id, store.labels),
        place: defaultLocationLabels.flatMap((name) => labels.get(name) ?? []),
        labels,
      };
    });
  }

  /** A store that reports no disk, or no longer responds, counts as having ample space. */
  #diskSpaces(present: readonly StoreMessage[]): (store: StoreMessage) => DiskSpace {
    const { settings, stores } = this.#deps;
    const fillOf = ({ id }: StoreMessage) => {
      const disk = this.silenceMs(Number(id)) < silentMs ? stores.diskOf(id) : null;
      if (disk === null) return null;
      return {
        used: 1 - Number(disk.available) / Number(disk.capacity),
        isFull: disk.isFull === true,
      };
    };
    const staying = present.filter(({ id }) => !stores.isLeaving(Number(id)));
    const leastUsed = Math.min(...staying.map((store) => fillOf(store)?.used ?? 1));
    const ratios = { high: settings.get("high-space-ratio"), low: settings.get("low-space-ratio") };
    return (store) => {
      const fill = fillOf(store);
      return fill === null ? "ample" : diskSpaceOf(fill, leastUsed, ratios);
    };
  }
}

function canCatchUp(stores: readonly LabeledStore[], store: StoreId): boolean {
  return stores.some(({ id, isUp, space }) => id === store && isUp && space !== "full");
}

function removesVoter({ peers }: Region, plan: OperatorPlan): boolean {
  return (
    plan.type === "remove" && peers.some(({ id, role }) => id === plan.peer && role === "voter")
  );
}

/**
 * Counts a transfer in advance, or all leaders of an evicted store would move to the same store.
 */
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

/** A fingerprint of the region's state, which changes when an operator takes effect. */
function fingerprintOf({ leader, pending, region }: ReportedRegion): string {
  return [region.epoch.confVersion, region.epoch.version, leader, ...pending].join(" ");
}

// The operators that take a region to a goal in several steps: those that an administrator adds, and
// the moves of hot regions. The scheduler sends their steps, and leaves their regions alone meanwhile.
// They are in memory, as in PD. A new PD leader drops them, and repairs what they left half done.

import type { Env } from "@sampan/env";
import {
  currentGoal,
  type LabeledStore,
  nextGoalStep,
  type OperatorPlan,
  type Region,
  type RegionGoal,
  type RegionId,
  type ReportedRegion,
  type StoreId,
  siblingsIn,
} from "../../core/index.ts";

/** Without keys, the region's leader splits it in the middle. */
export interface SplitPlan {
  readonly type: "split";
  readonly keys: readonly Uint8Array[];
}

export interface OperatorRequest {
  /** PD's name for it, such as `transfer-leader`. */
  readonly name: string;
  readonly kind: "admin" | "hot-region";
  readonly region: Region;
  readonly goal: RegionGoal | SplitPlan;
}

export interface RunningOperator extends OperatorRequest {
  /** On the monotonic clock. */
  readonly startMs: number;
  /** It only grows, because a new leader reports no size at first. */
  limitMs: number;
}

export interface EndedOperator extends OperatorRequest {
  readonly status: "SUCCESS" | "CANCEL" | "TIMEOUT";
  /** Why it was given up, or null. */
  readonly reason: string | null;
  /** The Unix time. */
  readonly endedAtMs: number;
}

/** At this limit, further operators are refused. */
const operatorsMax = 1_024;
/** Beyond this many ended operators, the oldest is forgotten. */
const endedMax = 1_024;
/** An operator is given up after this long. Only one that copies or scans a region needs minutes. */
const quickMsMax = 30_000;
const slowMsMax = 10 * 60_000;
/** A large region has this long instead, which suffices at the lowest snapshot rate. */
const slowMsPerMebibyte = 6_000;
/** Balancing leaves the result alone for this long, and then for as long as the region is hot. */
const pinMs = 30_000;

export class Operators {
  readonly #env: Env;
  readonly #mebibytesOf: (region: Region) => number;
  readonly #running = new Map<RegionId, RunningOperator>();
  /** When each region's last operator was done, on the monotonic clock. */
  readonly #doneMs = new Map<RegionId, number>();
  readonly #ended: EndedOperator[] = [];

  constructor(env: Env, mebibytesOf: (region: Region) => number) {
    this.#mebibytesOf = mebibytesOf;
    this.#env = env;
  }

  get all(): readonly RunningOperator[] {
    return [...this.#running.values()];
  }

  /** Oldest first. */
  get ended(): readonly EndedOperator[] {
    return this.#ended;
  }

  has(id: RegionId): boolean {
    return this.#running.has(id);
  }

  isPinned(id: RegionId): boolean {
    return this.#doneMs.has(id);
  }

  /** Returns the reason if the operator is refused. */
  add(request: OperatorRequest): string | null {
    const { region } = request;
    if (this.has(region.id)) return `region ${region.id} already has an operator`;
    if (this.#running.size >= operatorsMax) return `${operatorsMax} operators are already running`;
    this.#running.set(region.id, { ...request, startMs: this.#env.clock.monotonic(), limitMs: 0 });
    return null;
  }

  /** Returns false if the region has no operator. */
  cancel(id: RegionId): boolean {
    const operator = this.#running.get(id);
    if (operator !== undefined) this.#end(operator, "CANCEL");
    return operator !== undefined;
  }

  /** Ends the operators that have timed out or lost their region, and the pins that are over. */
  prune(exists: (id: RegionId) => boolean, isHot: (id: RegionId) => boolean): void {
    const now = this.#env.clock.monotonic();
    for (const [id, operator] of this.#running) {
      operator.limitMs = Math.max(operator.limitMs, this.#limitMs(operator));
      if (!exists(id)) this.cancel(id);
      else if (now > operator.startMs + operator.limitMs)
        this.#end(operator, "TIMEOUT", "it timed out");
    }
    for (const [id, doneMs] of this.#doneMs) {
      if (now > doneMs + pinMs && !isHot(id)) this.#doneMs.delete(id);
    }
  }

  #limitMs({ goal, region }: OperatorRequest): number {
    const isQuick = "keys" in goal ? goal.keys.length > 0 : newStores(region, goal).length === 0;
    return isQuick
      ? quickMsMax
      : Math.max(slowMsMax, this.#mebibytesOf(region) * slowMsPerMebibyte);
  }

  /** Returns the next step of the region's operator, or null if it must wait or has ended. */
  next(one: ReportedRegion, stores: readonly LabeledStore[]): OperatorPlan | SplitPlan | null {
    const operator = this.#running.get(one.region.id);
    if (operator === undefined) return null;
    const { goal, region } = operator;
    if ("keys" in goal) {
      if (one.region.epoch.version === region.epoch.version) return goal;
      this.#end(operator, "SUCCESS");
      return null;
    }
    // A recovery may have removed a peer that the goal has.
    const problem = goalProblem(region, goal, stores) ?? goalProblem(one.region, goal, stores);
    if (problem !== null) {
      this.#end(operator, "CANCEL", problem);
      return null;
    }
    const isUp = (id: StoreId) => stores.some((each) => each.id === id && each.isUp);
    const step = nextGoalStep(one, goal, isUp, siblingsIn(stores));
    if (step !== "done") return step;
    this.#end(operator, "SUCCESS");
    this.#doneMs.set(region.id, this.#env.clock.monotonic());
    return null;
  }

  #end(
    operator: RunningOperator,
    status: EndedOperator["status"],
    reason: string | null = null,
  ): void {
    const { name, region } = operator;
    this.#running.delete(region.id);
    this.#ended.push({ ...operator, status, reason, endedAtMs: this.#env.clock.now() });
    if (this.#ended.length > endedMax) this.#ended.shift();
    if (reason === null) return;
    this.#env.log.warn("gave up an operator", { operator: name, region: region.id, reason });
  }
}

/** Returns why the stores cannot take what the goal gives them, or null. */
export function goalProblem(
  region: Region,
  goal: RegionGoal,
  stores: readonly LabeledStore[],
): string | null {
  for (const id of [...newStores(region, goal), ...(goal.leader === null ? [] : [goal.leader])]) {
    const store = stores.find((each) => each.id === id);
    if (store === undefined) return `store ${id} not found`;
    if (!store.isUp || store.isLeaving) return `store ${id} is not up`;
    if (store.space === "full") return `store ${id}'s disk is full`;
    if (store.isEvicted && id === goal.leader) return `store ${id} is evicted or slow`;
  }
  const areSiblings = siblingsIn(stores);
  const newVoters = goal.voters.filter((id) => !currentGoal(region).voters.includes(id));
  for (const id of [...newStores(region, goal), ...newVoters]) {
    const other = [...goal.voters, ...goal.learners].find((each) => areSiblings(each, id));
    if (other === undefined) continue;
    return `stores ${other} and ${id} are on one host, which holds only one replica of a region`;
  }
  return null;
}

function newStores({ peers }: Region, { learners, voters }: RegionGoal): readonly StoreId[] {
  return [...voters, ...learners].filter((id) => peers.every(({ storeId }) => storeId !== id));
}

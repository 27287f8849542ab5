// The steps that the scheduler has sent to leaders, and the replicas that they are copying. Many run at
// once, so plans must count them as done. Otherwise all would choose the same store, and then move back.

import { type Env, errorMessage, IoError } from "@sampan/env";
import type {
  LabeledStore,
  Operator,
  OperatorPlan,
  Region,
  RegionId,
  ReportedRegion,
  StoreId,
} from "../../core/index.ts";
import { isOnStore, type StoreShare } from "../../core/placement/shares.ts";
import type { Move } from "../../core/region/next-operator.ts";
import { workOf, writeWorkOf } from "../../core/region/region-stats.ts";
import type { Ids } from "../ids.ts";
import type { SplitPlan } from "../operators/operators.ts";
import type { Regions } from "../regions.ts";
import { Copies } from "./copies.ts";
import { addPeer, type StoreShares } from "./store-shares.ts";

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

export interface StepsDeps {
  readonly ids: Ids;
  readonly regions: Regions;
  readonly shares: StoreShares;
  readonly commands: ReadonlyMap<StoreId, StoreCommands>;
}

export interface SentStep {
  /** The region as it was reported when the step was sent. */
  readonly one: ReportedRegion;
  readonly plan: OperatorPlan | SplitPlan;
  /** On the monotonic clock. */
  readonly atMs: number;
}

/** A store as it will be once the running steps and moves are done. */
export interface ExpectedStore extends LabeledStore, StoreShare {
  peers: number;
  leaders: number;
  /** The number of running steps that it has been sent. */
  steps: number;
}

/** A step that has had no effect is planned again after this long. */
export const stepRetryMs = 3_000;
/** A store gets further steps only as it completes these. This paces evictions. */
const stepsPerStoreMax = 128;

export class Steps {
  readonly copying = new Copies();
  readonly #env: Env;
  readonly #deps: StepsDeps;
  readonly #sent = new Map<RegionId, SentStep>();
  readonly #unsent: SentStep[] = [];
  readonly #moves = new Map<RegionId, Move>();
  #stores: readonly ExpectedStore[] = [];
  #byId: ReadonlyMap<StoreId, ExpectedStore> = new Map();
  #transfers = 0;

  constructor(env: Env, deps: StepsDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  get stores(): readonly ExpectedStore[] {
    return this.#stores;
  }

  /** The number of running leader transfers. */
  get transfers(): number {
    return this.#transfers;
  }

  /** The number of running copies that balance the stores. */
  get moves(): number {
    return this.#moves.size;
  }

  /** The steps that have neither taken effect nor timed out. */
  get running(): readonly SentStep[] {
    return [...this.#sent.values()].filter((step) => this.#isRunning(step));
  }

  store(id: StoreId): ExpectedStore | undefined {
    return this.#byId.get(id);
  }

  has(id: RegionId): boolean {
    return this.#sent.has(id);
  }

  hasRoom(leader: StoreId): boolean {
    return (this.store(leader)?.steps ?? 0) < stepsPerStoreMax;
  }

  moveOf(id: RegionId): Move | undefined {
    return this.#moves.get(id);
  }

  /** Forgets the steps that are no longer running, and returns their regions. */
  takeEnded(): readonly RegionId[] {
    const ended = [...this.#sent].filter(([, step]) => !this.#isRunning(step)).map(([id]) => id);
    for (const id of ended) this.#sent.delete(id);
    return ended;
  }

  /** Computes `stores` from the latest reports. Call `takeEnded` first. */
  expect(states: readonly LabeledStore[]): void {
    const { regions, shares } = this.#deps;
    this.#stores = states.map((state) => {
      const { leaders, regions: own } = regions.onStore(state.id);
      return { ...state, ...shares.of(state.id), peers: own.size, leaders: leaders.size, steps: 0 };
    });
    this.#byId = new Map(this.#stores.map((store) => [store.id, store]));
    this.#transfers = 0;
    for (const step of this.#sent.values()) this.#count(step);
    for (const [id, { from, to }] of this.#moves) {
      const region = regions.byId(id);
      if (region === null || !isOnStore(region, from) || !(this.has(id) || isOnStore(region, to))) {
        this.#moves.delete(id);
      } else this.#countPeer(region, from, -1);
    }
  }

  /** Records a step. `flush` sends it, and its result arrives in a region heartbeat. */
  add(one: ReportedRegion, plan: OperatorPlan | SplitPlan): void {
    const step = { one, plan, atMs: this.#env.clock.monotonic() };
    this.#sent.set(one.region.id, step);
    this.#unsent.push(step);
    this.#count(step);
    if (plan.type === "add") this.copying.set(one.region.id, [one.leader, plan.storeId]);
  }

  beginMove(one: ReportedRegion, move: Move): void {
    this.add(one, { type: "add", storeId: move.to });
    this.#moves.set(one.region.id, move);
    this.#countPeer(one.region, move.from, -1);
  }

  endMove(id: RegionId): void {
    this.#moves.delete(id);
  }

  async flush(): Promise<void> {
    const { log } = this.#env;
    for (const { one, plan } of this.#unsent.splice(0)) {
      const { leader, region } = one;
      const store = this.#deps.commands.get(leader);
      let sending: Promise<void> | undefined;
      if (plan.type !== "split") sending = store?.applyOperator?.(region, await this.#withId(plan));
      else
        sending = plan.keys.length > 0 ? store?.split(region, plan.keys) : store?.halve?.(region);
      const fields = plan.type === "split" ? { ...plan, keys: plan.keys.length } : plan;
      log.info("scheduling an operator for a region", { region: region.id, leader, ...fields });
      sending?.catch((error: unknown) => {
        if (!(error instanceof IoError)) throw error;
        log.debug("an operator for a region failed", {
          region: region.id,
          error: errorMessage(error),
        });
      });
    }
  }

  async #withId(plan: OperatorPlan): Promise<Operator> {
    if (plan.type !== "add") return plan;
    const [id = 0] = await this.#deps.ids.allocate(1);
    return { type: "add", peer: { id, storeId: plan.storeId } };
  }

  #isRunning({ atMs, one }: SentStep): boolean {
    const { regions } = this.#deps;
    const region = regions.byId(one.region.id);
    const now = region && regions.reportedRegion(region);
    if (now === null || fingerprintOf(now) !== fingerprintOf(one)) return false;
    return this.#env.clock.monotonic() - atMs < stepRetryMs;
  }

  #count({ one: { leader, region }, plan }: SentStep): void {
    const from = this.store(leader);
    if (from !== undefined) from.steps += 1;
    if (plan.type === "add") this.#countPeer(region, plan.storeId, 1);
    if (plan.type !== "hand-over") return;
    this.#transfers += 1;
    const to = this.store(region.peers.find(({ id }) => id === plan.peer)?.storeId ?? 0);
    if (from === undefined || to === undefined) return;
    const work = workOf(this.#deps.regions.statsOf(region));
    from.leaders -= 1;
    from.leaderWork -= work;
    to.leaders += 1;
    to.leaderWork += work;
  }

  #countPeer(region: Region, id: StoreId, sign: 1 | -1): void {
    const { regions, shares } = this.#deps;
    const store = this.store(id);
    if (store === undefined) return;
    store.peers += sign;
    addPeer(store, sign, shares.sizeOf(region), writeWorkOf(regions.statsOf(region)));
  }
}

/** A fingerprint of the region's state, which changes when a step takes effect. */
function fingerprintOf({ leader, pending, region }: ReportedRegion): string {
  return [region.epoch.confVersion, region.epoch.version, leader, ...pending].join(" ");
}

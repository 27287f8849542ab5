// Tracks the regions that lack a leader or replicas. A region is judged when it or one of its stores
// changes, and all of them only at first and after a change of the rules.

import type { Clock } from "@sampan/env";
import {
  hasQuorum,
  isVoterRule,
  peerCount,
  type Region,
  type RegionId,
  type RuleSet,
  type StoreId,
} from "../../core/index.ts";
import type { ClusterState, RegionSample, StoreState } from "../../health/cluster-state.ts";
import { Pacer } from "../pacer.ts";
import type { RegionState } from "../region-totals.ts";
import type { Regions } from "../regions.ts";

const sampleRegionsMax = 5;
const regionsPerTurn = 5_000;
/** After this long, a summary has the counts so far. Its readers wait for 4 s. */
const waitMsMax = 2_000;

interface Basis {
  readonly rules: RuleSet;
  readonly up: ReadonlySet<StoreId>;
  /** It includes the stores that are cut from PD, which cannot lead but still vote and replicate. */
  readonly live: ReadonlySet<StoreId>;
}

export class RegionHealth {
  readonly #regions: Regions;
  readonly #clock: Clock;
  /** The stores whose regions must be judged again. */
  readonly #due = new Set<StoreId | "all">();
  readonly #withoutLeader = new Set<RegionId>();
  readonly #withoutQuorum = new Set<RegionId>();
  readonly #short = new Set<RegionId>();
  #basis: Basis | null = null;
  #judging: Promise<void> | null = null;

  constructor(clock: Clock, regions: Regions) {
    this.#clock = clock;
    this.#regions = regions;
    regions.onChange((before, after) => {
      if (before?.region === after?.region && before?.leader === after?.leader) return;
      if (before !== null) this.#forget(before.region.id);
      if (after !== null) this.#judge(after);
    });
  }

  async summary(
    rules: RuleSet,
    stores: readonly Pick<StoreState, "downMs" | "id" | "isCutFromPd">[],
  ): Promise<ClusterState["regions"]> {
    const up = stores.filter(({ downMs }) => downMs === null).map(({ id }) => id);
    const cut = stores.filter(({ isCutFromPd }) => isCutFromPd).map(({ id }) => id);
    this.#setBasis({ rules, up: new Set(up), live: new Set([...up, ...cut]) });
    if (this.#due.size > 0) this.#judging ??= this.#judgeDue();
    const judging = this.#judging;
    if (judging !== null) {
      await new Promise<void>((resolve, reject) => {
        const timer = this.#clock.timer(waitMsMax, resolve);
        void judging.then(resolve, reject).finally(() => timer.cancel());
      });
    }
    return {
      count: this.#regions.count,
      withoutLeader: sample(this.#withoutLeader),
      withoutQuorum: this.#withoutQuorum.size,
      shortOfReplicas: sample(this.#short),
      ...(this.#judging !== null && { isCounting: true }),
    };
  }

  #setBasis(basis: Basis): void {
    const old = this.#basis;
    this.#basis = basis;
    if (old?.rules !== basis.rules) this.#due.add("all");
    if (old === null) return;
    for (const id of [...old.live, ...basis.live]) {
      if (old.up.has(id) !== basis.up.has(id) || old.live.has(id) !== basis.live.has(id))
        this.#due.add(id);
    }
  }

  async #judgeDue(): Promise<void> {
    const regions = this.#regions;
    const pacer = new Pacer(this.#clock, regionsPerTurn);
    const judge = (region: Region | null): void => {
      if (region === null) return;
      this.#forget(region.id);
      this.#judge(regions.stateOf(region));
    };
    for (const due of this.#due) {
      this.#due.delete(due);
      if (due === "all") await pacer.each(regions.values(), judge);
      else await pacer.each(regions.onStore(due).regions, (id) => judge(regions.byId(id)));
    }
    this.#judging = null;
  }

  #forget(id: RegionId): void {
    this.#withoutLeader.delete(id);
    this.#withoutQuorum.delete(id);
    this.#short.delete(id);
  }

  #judge({ leader, region }: RegionState): void {
    if (this.#basis === null) return;
    const { live, rules, up } = this.#basis;
    const isStuck = !hasQuorum(region, ({ storeId }) => live.has(storeId));
    if (isStuck) this.#withoutQuorum.add(region.id);
    if (isStuck || (leader !== null && !up.has(leader))) {
      this.#withoutLeader.add(region.id);
      return;
    }
    const wanted = rules.rulesAt(region.startKey);
    const peers = region.peers.filter(({ storeId }) => live.has(storeId));
    const voters = peers.filter(({ role }) => role !== "learner");
    if (peers.length < peerCount(wanted) || voters.length < peerCount(wanted.filter(isVoterRule))) {
      this.#short.add(region.id);
    }
  }
}

function sample(regions: ReadonlySet<RegionId>): RegionSample {
  const ids: RegionId[] = [];
  for (const id of regions) if (ids.push(id) === sampleRegionsMax) break;
  return { count: regions.size, ids };
}

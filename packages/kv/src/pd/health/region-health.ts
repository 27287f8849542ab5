// Tracks the regions that lack a leader or replicas. A region is judged when it changes, and all of them
// only after a change of the rules or of the stores that are up.

import { Mutex } from "@sampan/env/async";
import {
  hasQuorum,
  isVoterRule,
  peerCount,
  type RegionId,
  type RuleSet,
  type StoreId,
} from "../../core/index.ts";
import type { ClusterState, RegionSample, StoreState } from "../../health/cluster-state.ts";
import type { RegionState } from "../region-totals.ts";
import type { Regions } from "../regions.ts";

const sampleRegionsMax = 5;

interface Basis {
  readonly rules: RuleSet;
  readonly up: ReadonlySet<StoreId>;
  /** It includes the stores that are cut from PD, which cannot lead but still vote and replicate. */
  readonly live: ReadonlySet<StoreId>;
  readonly name: string;
}

export class RegionHealth {
  readonly #regions: Regions;
  readonly #mutex = new Mutex();
  readonly #withoutLeader = new Set<RegionId>();
  readonly #short = new Set<RegionId>();
  #basis: Basis | null = null;

  constructor(regions: Regions) {
    this.#regions = regions;
    regions.onChange((before, after) => {
      if (before?.region === after?.region && before?.leader === after?.leader) return;
      if (before !== null) {
        this.#withoutLeader.delete(before.region.id);
        this.#short.delete(before.region.id);
      }
      if (after !== null) this.#judge(after);
    });
  }

  summary(
    rules: RuleSet,
    stores: readonly Pick<StoreState, "downMs" | "id" | "isCutFromPd">[],
  ): Promise<ClusterState["regions"]> {
    const regions = this.#regions;
    const up = stores.filter(({ downMs }) => downMs === null).map(({ id }) => id);
    const cut = stores.filter(({ isCutFromPd }) => isCutFromPd).map(({ id }) => id);
    const name = `${up} ${cut}`;
    return this.#mutex.run(async () => {
      if (this.#basis?.name !== name || this.#basis.rules !== rules) {
        this.#basis = { name, rules, up: new Set(up), live: new Set([...up, ...cut]) };
        this.#withoutLeader.clear();
        this.#short.clear();
        await regions.walk((region) => this.#judge(regions.stateOf(region)));
      }
      return {
        count: regions.count,
        withoutLeader: sample(this.#withoutLeader),
        shortOfReplicas: sample(this.#short),
      };
    });
  }

  #judge({ leader, region }: RegionState): void {
    if (this.#basis === null) return;
    const { live, rules, up } = this.#basis;
    if (
      !hasQuorum(region, ({ storeId }) => live.has(storeId)) ||
      (leader !== null && !up.has(leader))
    ) {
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

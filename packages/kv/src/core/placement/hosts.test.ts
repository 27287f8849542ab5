// Runs each kind of plan on hosts with several stores. No step may give a host a further voter of a
// region.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { changePeers, staysVoter } from "../region/change-peers.ts";
import { nextAlignment } from "../region/merge-operator.ts";
import { nextOperator, type OperatorPlan, type ReportedRegion } from "../region/next-operator.ts";
import type { Region, StoreId } from "../region/region.ts";
import { noStats } from "../region/region-stats.ts";
import { siblingsIn } from "./hosts.ts";
import { planHotRegions } from "./hot-regions.ts";
import type { LabeledStore } from "./layout.ts";
import { nextGoalStep } from "./region-goal.ts";
import { defaultRule, type PlacementRule } from "./rule.ts";
import { fitRegion, nextBalanceOperator, nextRuleOperator } from "./rule-operator.ts";

interface Led {
  region: Region;
  leader: StoreId;
}

type Plan = (one: ReportedRegion, stores: readonly LabeledStore[]) => OperatorPlan | null;

class Hosts {
  readonly regions: Led[] = [];
  readonly leaving = new Set<StoreId>();
  #nextId = 100;
  /** A letter for each store, which names its host. No store has a location label. */
  letters: string;

  constructor(letters: string) {
    this.letters = letters;
  }

  add(count: number, ...voters: StoreId[]): this {
    for (let left = count; left > 0; left -= 1) {
      const id = this.regions.length;
      const peers = voters.map((storeId) => ({
        id: this.#nextId++,
        storeId,
        role: "voter" as const,
      }));
      const range = { startKey: Buffer.of(id), endKey: Buffer.of(id + 1) };
      const region = { id, ...range, epoch: { confVersion: 1, version: 1 }, peers };
      this.regions.push({ region, leader: voters[0] ?? 0 });
    }
    return this;
  }

  get stores(): readonly LabeledStore[] {
    return [...this.letters].map((host, at) => {
      const id = at + 1;
      const own = this.regions.filter(({ region }) => region.peers.some((p) => p.storeId === id));
      const counts = {
        peers: own.length,
        leaders: own.filter(({ leader }) => leader === id).length,
      };
      const state = { isUp: true, isLeaving: this.leaving.has(id) };
      return { id, host, place: [], labels: new Map(), ...state, ...counts };
    });
  }

  get counts(): readonly number[] {
    return this.stores.map(({ peers }) => peers);
  }

  /** Returns the distinct sets of hosts on which the regions have their peers. */
  settle(plan: Plan): readonly string[] {
    for (
      let round = 0;
      this.regions.filter((one) => this.#step(one, plan)).length > 0;
      round += 1
    ) {
      assert.ok(round < 200, "the operators never end");
    }
    return [...new Set(this.regions.map(({ region }) => this.#hostsOf(region.peers).join("")))];
  }

  #hostsOf(peers: Region["peers"]): readonly string[] {
    return peers.map(({ storeId }) => this.letters.charAt(storeId - 1)).sort();
  }

  #doubled({ peers }: Region): number {
    const voters = this.#hostsOf(peers.filter(staysVoter));
    return voters.length - new Set(voters).size;
  }

  #step(one: Led, planOf: Plan): boolean {
    const plan = planOf({ ...one, pending: [] }, this.stores);
    if (plan === null) return false;
    if (plan.type === "hand-over") {
      one.leader = one.region.peers.find(({ id }) => id === plan.peer)?.storeId ?? 0;
      return true;
    }
    const peer = { id: this.#nextId++, storeId: plan.type === "add" ? plan.storeId : 0 };
    const next = changePeers(one.region, plan.type === "add" ? { type: "add", peer } : plan);
    assert.ok(next !== null, `invalid operator ${JSON.stringify(plan)}`);
    assert.ok(this.#doubled(next) <= this.#doubled(one.region), "a host got a second voter");
    one.region = next;
    return true;
  }
}

const builtIn: Plan = (one, stores) => nextOperator(one, stores, { replicas: 3, mayBalance: true });

function under(...rules: PlacementRule[]): Plan {
  return (one, stores) => {
    const fit = fitRegion(one, stores, rules);
    return nextRuleOperator(fit) ?? nextBalanceOperator(fit);
  };
}

for (const [name, plan] of [
  ["the default rule", builtIn],
  ["a custom rule", under(defaultRule(3))],
] as const) {
  test(`under ${name}, a host's stores share its replicas evenly`, () => {
    const hosts = new Hosts("aaabbc").add(6, 1);
    assert.deepEqual(hosts.settle(plan), ["abc"]);
    assert.deepEqual(hosts.counts, [2, 2, 2, 3, 3, 6]);
  });

  test(`under ${name}, regions lack a replica until there are enough hosts`, () => {
    const hosts = new Hosts("aabb").add(4, 1);
    assert.deepEqual(hosts.settle(plan), ["ab"]);
    assert.deepEqual(hosts.counts, [2, 2, 2, 2]);
    hosts.leaving.add(1);
    assert.deepEqual(hosts.settle(plan), ["ab"]);
    assert.deepEqual(hosts.counts, [0, 4, 2, 2]);
    hosts.letters += "c";
    assert.deepEqual(hosts.settle(plan), ["abc"]);
  });

  test(`under ${name}, a leaving host keeps its replicas until another can take them`, () => {
    const hosts = new Hosts("aabbcc").add(2, 1, 3, 5);
    hosts.leaving.add(5).add(6);
    assert.deepEqual(hosts.settle(plan), ["abc"]);
    hosts.letters += "d";
    assert.deepEqual(hosts.settle(plan), ["abd"]);
  });

  test(`under ${name}, stores that leave at once never bring two voters together`, () => {
    const { random } = createSimulatedWorld(7).env;
    for (let run = 0; run < 20; run += 1) {
      const hosts = new Hosts("aabbccdd".slice(0, 6 + random.int(3))).add(3, 1 + random.int(6));
      hosts.settle(plan);
      for (const first of [1, 3, 5]) hosts.leaving.add(first + random.int(2));
      for (const letters of hosts.settle(plan)) assert.equal(new Set(letters).size, 3);
      for (const id of hosts.leaving) assert.equal(hosts.counts[id - 1], 0);
    }
  });
}

test("two voters on one host are repaired, also while nothing is balanced", () => {
  const plans: readonly Plan[] = [
    (one, stores) => nextOperator(one, stores, { replicas: 3, mayBalance: false }),
    (one, stores) => nextRuleOperator(fitRegion(one, stores, [defaultRule(3)])),
  ];
  for (const plan of plans) {
    const hosts = new Hosts("aaabb").add(2, 1, 2, 4);
    assert.deepEqual(hosts.settle(plan), ["aab"]);
    assert.deepEqual(hosts.counts, [2, 2, 0, 2, 0]);
    hosts.letters += "c";
    assert.deepEqual(hosts.settle(plan), ["abc"]);
    assert.deepEqual(new Hosts("bcaa").add(1, 1, 2, 3, 4).add(2, 1, 2, 3).settle(plan), ["abc"]);
  }
});

test("a learner is not placed beside a voter", () => {
  const plan = under(defaultRule(2), { ...defaultRule(1), id: "copy", role: "learner" });
  const hosts = new Hosts("aabb").add(2, 1);
  assert.deepEqual(hosts.settle(plan), ["ab"]);
  hosts.letters += "c";
  assert.deepEqual(hosts.settle(plan), ["abc"]);
});

test("an operator and a merge replace each voter with the one on its own host", () => {
  const voters = [6, 4, 2];
  const [target] = new Hosts("aabbcc").add(1, ...voters).regions;
  assert.ok(target !== undefined);
  const merge: Plan = (one, stores) => nextAlignment(one, target.region, siblingsIn(stores));
  const operator: Plan = (one, stores) => {
    const goal = { voters, learners: [], leader: null };
    const step = nextGoalStep(one, goal, () => true, siblingsIn(stores));
    return step === "done" ? null : step;
  };
  for (const plan of [merge, operator]) {
    const hosts = new Hosts("aabbcc").add(1, 1, 3, 5);
    hosts.settle(plan);
    assert.deepEqual(hosts.counts, [0, 1, 0, 1, 0, 1]);
  }
});

function hotPlans(
  hosts: Pick<Hosts, "regions" | "stores">,
  splitKey: Uint8Array | null,
  reads = 40_000,
  { writes = 0, ...cpu } = {},
): readonly string[] {
  const flowOf = (queries: number) => ({ bytes: 0, keys: queries, queries, hotDegree: 5 });
  const load = { ...noStats, read: flowOf(reads), write: flowOf(writes), splitKey };
  const regions = hosts.regions.map((one) => ({ ...one, pending: [], load }));
  const stores = hosts.stores.map((store) => ({ ...store, ...cpu }));
  const input = { regions, stores, mayChange: () => true, mayLeadAt: () => true };
  return planHotRegions(input, 8).map((plan) => (plan.type === "move" ? `to ${plan.to}` : "split"));
}

test("a hot region is split, and hot regions spread over the stores of their host", () => {
  assert.deepEqual(hotPlans(new Hosts("aaaa").add(1, 1), Buffer.of(0, 7)), ["split"]);
  assert.deepEqual(hotPlans(new Hosts("aaaa").add(4, 1), null), ["to 2", "to 3", "to 4"]);
});

test("a region with under 3,000 requests a second is not split", () => {
  assert.deepEqual(hotPlans(new Hosts("aaaa").add(1, 1), Buffer.of(0, 7), 29_000), []);
});

test("a region is split only if its store's thread is saturated and another core is free", () => {
  const plans = (cpu: object) =>
    hotPlans(new Hosts("abc").add(1, 1, 2, 3), Buffer.of(0, 7), 400_000, cpu);
  assert.deepEqual(plans({ hasIdleThread: true, hasBusyHost: false }), []);
  assert.deepEqual(plans({ hasIdleThread: false, hasBusyHost: true }), []);
  assert.deepEqual(plans({ hasIdleThread: false, hasBusyHost: false }), ["split"]);
});

test("a region whose queries fill its machine is split for a store on another one", () => {
  const { regions, stores } = new Hosts("abc").add(1, 1, 2, 3);
  const busy = stores.map((one) => ({ ...one, hasIdleThread: true, hasBusyHost: one.id === 1 }));
  assert.deepEqual(hotPlans({ regions, stores: busy }, Buffer.of(0, 7)), ["split"]);
});

test("writes split a region only if a store without a replica can take a part", () => {
  const key = Buffer.of(0, 7);
  const three = () => new Hosts("abc").add(1, 1, 2, 3);
  assert.deepEqual(hotPlans(three(), key, 0, { writes: 200_000 }), []);
  assert.deepEqual(hotPlans(three(), key, 50_000, { writes: 50_000 }), []);
  assert.deepEqual(hotPlans(three(), key, 50_000, { writes: 10_000 }), ["split"]);
  assert.deepEqual(hotPlans(new Hosts("abcd").add(1, 1, 2, 3), key, 0, { writes: 40_000 }), [
    "split",
  ]);
});

test("a hot leader does not move beside one of its followers", () => {
  const plans = hotPlans(new Hosts("abbba").add(6, 1, 2), null);
  assert.deepEqual(new Set(plans), new Set(["to 2", "to 5"]));
});

// Runs the operators of a model cluster until none is left, and checks every step on the way.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Random } from "@sampan/env";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { changePeers, staysVoter } from "../region/change-peers.ts";
import { nextOperator, type OperatorPlan } from "../region/next-operator.ts";
import type { Peer, Region, StoreId } from "../region/region.ts";
import { bestLayout, type LabeledStore } from "./layout.ts";
import { defaultRule, isVoterRule, type PlacementRule, peerCount } from "./rule.ts";
import {
  fitInPlace,
  fitRegion,
  isSatisfied,
  nextBalanceOperator,
  nextRuleOperator,
} from "./rule-operator.ts";

function rule(role: PlacementRule["role"], count: number, ...zones: string[]): PlacementRule {
  const labelConstraints =
    zones.length === 0 ? [] : [{ key: "zone", op: "in" as const, values: zones }];
  return { ...defaultRule(count), role, labelConstraints };
}

class Model {
  rules: readonly PlacementRule[] = [];
  /** Plans as PD does for a region under only the built-in default rule. */
  isBuiltIn = false;
  readonly regions: { region: Region; leader: StoreId }[];
  readonly down = new Set<StoreId>();
  readonly leaving = new Set<StoreId>();
  readonly evicted = new Set<StoreId>();
  readonly #places: readonly (readonly string[])[];
  #nextId = 100;

  /** `places` has a word per store: the letter of its zone, then optionally its rack. */
  constructor(places: string, regionCount = 1) {
    this.#places = places.split(" ").map((word) => [...word]);
    this.regions = Array.from({ length: regionCount }, (_, at) => {
      const peers = [{ id: this.#nextId++, storeId: 1, role: "voter" as const }];
      const range = { startKey: Buffer.of(at), endKey: Buffer.of(at + 1) };
      return {
        region: { id: at, ...range, epoch: { confVersion: 1, version: 1 }, peers },
        leader: 1,
      };
    });
  }

  get stores(): readonly LabeledStore[] {
    return this.#places.map((place, at) => {
      const id = at + 1;
      const own = this.regions.filter(({ region }) => region.peers.some((p) => p.storeId === id));
      return {
        id,
        place,
        labels: new Map(place.map((value, level) => [level === 0 ? "zone" : "rack", value])),
        isUp: !this.down.has(id),
        isLeaving: this.leaving.has(id),
        isEvicted: this.evicted.has(id),
        peers: own.length,
        leaders: own.filter(({ leader }) => leader === id).length,
      };
    });
  }

  zoneOf(store: StoreId): string {
    return this.#places[store - 1]?.[0] ?? "";
  }

  /** Returns each distinct layout: the leader's zone, the voters' zones and the learners' zones. */
  get layouts(): readonly string[] {
    const zones = (peers: readonly Peer[]) =>
      peers
        .map((p) => this.zoneOf(p.storeId))
        .sort()
        .join("");
    const all = this.regions.map(({ leader, region: { peers } }) => {
      const learners = peers.filter((peer) => !staysVoter(peer));
      return `${this.zoneOf(leader)} ${zones(peers.filter(staysVoter))} ${zones(learners)}`.trim();
    });
    return [...new Set(all)].sort();
  }

  fit(one: Model["regions"][number]) {
    const pending = one.region.peers.filter((p) => this.down.has(p.storeId)).map(({ id }) => id);
    return fitRegion({ ...one, pending }, this.stores, this.rules);
  }

  /** Stops stores. Their regions elect the last voter that is up. */
  stop(...stores: StoreId[]): void {
    for (const id of stores) this.down.add(id);
    for (const one of this.regions.filter(({ leader }) => this.down.has(leader))) {
      one.leader = this.#liveVoters(one.region).at(-1)?.storeId ?? 0;
    }
  }

  settle(afterStep: () => void = () => undefined): readonly string[] {
    for (let round = 0; ; round += 1) {
      assert.ok(round < 200, "the operators never end");
      const moved = this.regions.filter((one) => {
        const fit = this.fit(one);
        const plan = this.isBuiltIn
          ? nextOperator(fit.reported, fit.stores, { replicas: 5, mayBalance: true })
          : (nextRuleOperator(fit) ?? nextBalanceOperator(fit));
        if (plan !== null) this.#apply(one, plan);
        afterStep();
        return plan !== null;
      });
      if (moved.length === 0) return this.layouts;
    }
  }

  #liveVoters({ peers }: Region): readonly Peer[] {
    return peers.filter((peer) => staysVoter(peer) && !this.down.has(peer.storeId));
  }

  #apply(one: Model["regions"][number], plan: OperatorPlan): void {
    const { region } = one;
    if (plan.type === "hand-over") {
      const heir = this.#liveVoters(region).find(({ id }) => id === plan.peer);
      assert.ok(heir !== undefined, "the new leader is not a live voter");
      one.leader = heir.storeId;
      return;
    }
    const peer = { id: this.#nextId++, storeId: plan.type === "add" ? plan.storeId : 0 };
    const next = changePeers(region, plan.type === "add" ? { type: "add", peer } : plan);
    assert.ok(next !== null, `invalid operator ${JSON.stringify(plan)}`);
    const leader = next.peers.find(({ storeId }) => storeId === one.leader);
    assert.ok(leader !== undefined && leader.role !== "learner", "the leader lost its vote");
    const spare = (of: Region) => {
      return this.#liveVoters(of).length - Math.floor(of.peers.filter(staysVoter).length / 2) - 1;
    };
    const wanted = Math.floor((peerCount(this.rules.filter(isVoterRule)) - 1) / 2);
    assert.ok(spare(next) >= Math.min(spare(region), wanted), "fewer failures are tolerated");
    one.region = next;
  }
}

const votersOf = (layouts: readonly string[]) => [...new Set(layouts.map((each) => each.slice(2)))];

for (const isBuiltIn of [true, false]) {
  const under = isBuiltIn ? "the default rule" : "a custom rule";
  const fiveVoters = (places: string) => {
    return Object.assign(new Model(places, 3), { isBuiltIn, rules: [rule("voter", 5)] });
  };

  test(`under ${under}, five voters spread 2+2+1 even if one site has more racks`, () => {
    assert.deepEqual(votersOf(fiveVoters("a1 a2 a3 a4 b1 b1 c1").settle()), ["aabbc"]);
  });

  test(`under ${under}, a lost site's voters are shared by the others, and return`, () => {
    const model = fiveVoters("a a b b b b c c");
    model.settle();
    model.stop(1, 2);
    assert.ok(votersOf(model.settle()).every((zones) => zones.includes("a")));
    model.leaving.add(1).add(2);
    assert.deepEqual(votersOf(model.settle()), ["bbbcc"]);
    model.down.clear();
    model.leaving.clear();
    for (const zones of votersOf(model.settle())) assert.match(zones, /^aa?bb?cc?$/);
  });
}

test("the leader stays at its site, leaves it for a failure or an eviction, and returns", () => {
  const model = new Model("b b c c a a a", 4);
  model.rules = [rule("leader", 1, "a"), rule("voter", 4)];
  for (const layout of model.settle()) assert.match(layout, /^a aa?bb?cc?$/);
  model.stop(5, 6, 7);
  for (const layout of model.settle()) assert.match(layout, /^[bc] a/);
  model.down.clear();
  for (const layout of model.settle()) assert.match(layout, /^a /);
  model.evicted.add(5).add(6).add(7);
  for (const layout of model.settle()) assert.match(layout, /^[bc] a/);
});

test("a follower does not keep the leadership", () => {
  const model = new Model("a b c", 6);
  model.rules = [rule("follower", 1, "a"), rule("voter", 2, "b", "c")];
  assert.deepEqual(model.settle(), ["b abc", "c abc"]);
});

test("a voter is demoted for a learner rule, and promoted again without it", () => {
  const model = new Model("a a a a c");
  model.rules = [rule("voter", 5)];
  model.settle();
  const far = () => model.regions[0]?.region.peers.find(({ storeId }) => storeId === 5)?.id;
  const before = far();
  model.rules = [rule("voter", 3), rule("learner", 1, "c")];
  assert.deepEqual(model.settle(), ["a aaa c"]);
  model.rules = [rule("voter", 3)];
  assert.deepEqual(model.settle(), ["a aac"]);
  assert.equal(far(), before, "the data was copied again");
});

test("a rule that no store satisfies costs the region no voter", () => {
  const model = new Model("a b c");
  model.rules = [rule("voter", 3)];
  model.settle();
  model.rules = [rule("voter", 3, "typo")];
  assert.deepEqual(model.settle(), ["a abc"]);
  assert.ok(model.regions.every((one) => !isSatisfied(model.fit(one))));
});

test("an isolation level leaves a lost site's voter unreplaced", () => {
  const model = new Model("a a b b c");
  model.rules = [{ ...rule("voter", 3), isolationLevel: "zone" }];
  model.settle();
  model.stop(5);
  model.leaving.add(5);
  assert.deepEqual(model.settle(), ["a abc"]);
});

test("no site has a majority while voters move to other sites", () => {
  const model = new Model("a a b b c c d d");
  model.rules = [rule("voter", 5, "a", "b", "c")];
  model.settle();
  model.rules = [rule("voter", 1, "a"), rule("voter", 2, "c"), rule("voter", 2, "d")];
  const check = () => assert.doesNotMatch(model.layouts[0]?.split(" ")[1] ?? "", /(.)\1\1/);
  assert.deepEqual(votersOf(model.settle(check)), ["accdd"]);
});

test("balancing fills a new store only with the peers that the rules allow there", () => {
  const model = new Model("a b c c d", 8);
  model.rules = [rule("voter", 3, "a", "b", "c")];
  model.stop(4);
  model.settle();
  model.down.clear();
  model.settle();
  assert.deepEqual(
    model.stores.map(({ peers }) => peers),
    [8, 8, 4, 4, 0],
  );
});

function drawRules(random: Random): readonly PlacementRule[] {
  const zones = () => ["a", "b", "c"].filter(() => random.int(3) === 0);
  const others = (["leader", "voter", "follower", "learner", "learner"] as const)
    .filter(() => random.int(3) === 0)
    .map((role) => rule(role, role === "leader" ? 1 : 1 + random.int(2), ...zones()));
  return [rule("voter", 1 + random.int(3), ...zones()), ...others];
}

test("random rules, changed at random, are met whenever the stores allow it", () => {
  const { random } = createSimulatedWorld(1).env;
  for (let count = 0; count < 60; count += 1) {
    const places = Array.from({ length: 4 + random.int(5) }, () => "abc"[random.int(3)]);
    const model = new Model(places.join(" "), 1 + random.int(3));
    for (let change = 0; change < 3; change += 1) {
      model.rules = drawRules(random);
      if (random.int(3) === 0) model.leaving.add(1 + random.int(places.length));
      model.settle();
      const { rules, stores } = model;
      const isPossible =
        bestLayout({ rules, stores, peers: [], mayBalance: false }).size === peerCount(rules);
      for (const one of model.regions) assert.equal(isSatisfied(model.fit(one)), isPossible);
      // A voter that is down but not yet replaced must not cost the region its quorum.
      const voters = model.regions.map(({ region }) => region.peers.filter(staysVoter).length);
      if (Math.min(...voters) < 3) continue;
      model.stop(1 + random.int(places.length));
      model.rules = drawRules(random);
      model.settle();
      model.down.clear();
    }
  }
});

test("a fit in place, where there is one, has the layout of a fit to all stores", () => {
  const { random } = createSimulatedWorld(1).env;
  let found = 0;
  for (let count = 0; count < 400; count += 1) {
    const zones = 1 + random.int(3);
    const places = Array.from({ length: 8 }, () => `${"abc"[random.int(zones)]}${random.int(4)}`);
    const model = new Model(places.join(" "));
    model.down.add(random.int(16));
    model.leaving.add(random.int(16));
    const peers = Array.from({ length: 2 + random.int(3) }, (_, at): Peer => {
      return { id: at + 1, storeId: at + 1, role: at === 3 ? "learner" : "voter" };
    });
    const rules = drawRules(random);
    for (const { leader, region } of model.regions) {
      const one = { region: { ...region, peers }, leader, pending: [] };
      const fit = fitInPlace(one, model.stores, rules);
      if (fit === null) continue;
      found += 1;
      assert.deepEqual(fit.layout, fitRegion(one, model.stores, rules).layout);
    }
  }
  assert.ok(found > 20, `only ${found} fits`);
});

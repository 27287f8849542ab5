import assert from "node:assert/strict";
import { test } from "node:test";
import { Introductions } from "./introductions.ts";
import {
  idleLinks,
  Neighbourhood,
  type NeighbourhoodAction,
  neighboursMax,
} from "./neighbourhood.ts";

const upTo = (count: number): number[] => [...Array(count).keys()];
const image = upTo(20);

class Agent {
  readonly rule = new Neighbourhood<Agent>();
  readonly links = new Set<Agent>();
  readonly blobs = new Set<number>();
  needs: readonly number[] = [];
  seeks = 0;
  dials = 0;
  readonly zone: string;

  constructor(zone: string) {
    this.zone = zone;
  }
}

/** Agents in three zones and a tracker. A message or a dial takes one step of 100 ms. */
class Fleet {
  readonly agents: Agent[] = [];
  readonly #swarms = new Map<number | null, Introductions>();
  #queue: [Agent, NeighbourhoodAction<Agent>[]][] = [];
  now = 0;

  get dials(): number {
    return this.agents.reduce((sum, { dials }) => sum + dials, 0);
  }

  add(needs: readonly number[]): Agent {
    const agent = new Agent(`zone-${this.agents.length % 3}`);
    this.agents.push(agent);
    this.hold(agent, null);
    this.pull(agent, needs);
    return agent;
  }

  hold(agent: Agent, blob: number | null): void {
    const members = this.#swarms.get(blob) ?? new Introductions(blob ?? 0);
    this.#swarms.set(blob, members);
    members.add(this.agents.indexOf(agent), agent.zone);
    if (blob !== null) agent.blobs.add(blob);
  }

  pull(agent: Agent, blobs: readonly number[]): void {
    agent.needs = blobs;
    for (const blob of blobs) this.hold(agent, blob);
  }

  run(seconds: number): void {
    for (const end = this.now + seconds * 1000; this.now < end; this.now += 100) {
      for (const [agent, actions] of this.#queue.splice(0)) this.#perform(agent, actions);
      for (const agent of this.agents) {
        const needs = this.now % 1000 === 0 ? agent.needs : [];
        for (const blob of needs) this.#queue.push([agent, agent.rule.need(blob, this.now)]);
        if (agent.rule.isDownloading || this.now % 1000 === 0)
          this.#queue.push([agent, agent.rule.tick(this.now)]);
        assert.ok(agent.links.size <= neighboursMax);
      }
    }
  }

  #perform(agent: Agent, actions: readonly NeighbourhoodAction<Agent>[]): void {
    for (const action of actions) {
      if (action.type === "seek") this.#seek(agent, action.swarm);
      else if (action.type === "dial") this.#dial(agent, action.node);
      else
        for (const [one, other] of bothWays(agent, action.node)) {
          if (action.type === "close") {
            one.links.delete(other);
            one.rule.unlinked(other, this.now);
          } else if (action.node.blobs.has(action.swarm))
            one.rule.joined(other, action.swarm, this.now);
        }
    }
  }

  #seek(agent: Agent, blob: number | null): void {
    agent.seeks += 1;
    const found = this.#swarms.get(blob)?.introduce(this.agents.indexOf(agent), 24) ?? [];
    const peers = found.flatMap((at) => this.agents[at] ?? []).map((one) => seenFrom(agent, one));
    this.#queue.push([agent, agent.rule.introduced(blob, peers, this.now)]);
  }

  #dial(agent: Agent, target: Agent): void {
    agent.dials += 1;
    for (const [one, other] of bothWays(agent, target)) {
      one.links.add(other);
      this.#perform(one, one.rule.linked(seenFrom(one, other), one === agent, this.now));
    }
  }
}

function bothWays(a: Agent, b: Agent): [Agent, Agent][] {
  return [
    [a, b],
    [b, a],
  ];
}

function seenFrom({ zone }: Agent, node: Agent): { node: Agent; distance: number } {
  return { node, distance: zone === node.zone ? 0 : 2 };
}

function rollOut(blobs: readonly number[]): Fleet {
  const fleet = new Fleet();
  for (const _ of upTo(120)) fleet.add(blobs);
  fleet.run(4);
  return fleet;
}

/** Returns a node at its limit, all of whose links serve the download of blob 0. */
function busyNode(): Neighbourhood<number> {
  const rule = new Neighbourhood<number>();
  rule.need(0, 0);
  for (const node of upTo(neighboursMax)) {
    rule.linked({ node, distance: node % 2 === 0 ? 0 : 2 }, false, 0);
    rule.joined(node, 0, 0);
    rule.used(node, node);
  }
  return rule;
}

test("one search finds mostly near neighbours for all layers, and for the next image", () => {
  const fleet = rollOut(image);
  const seeks = (): number => fleet.agents.reduce((sum, one) => sum + one.seeks, 0);
  assert.ok(seeks() < 1.5 * fleet.agents.length, `${seeks()} searches`);
  for (const { links, zone } of fleet.agents) {
    const near = [...links].filter((other) => other.zone === zone).length;
    assert.ok(
      links.size >= 26 && near > links.size / 2 && near < links.size,
      `${near} of ${links.size}`,
    );
  }
  const before = [seeks(), fleet.dials];
  for (const agent of fleet.agents) fleet.pull(agent, [100, 101]);
  fleet.run(12);
  assert.deepEqual([seeks(), fleet.dials], before);
});

test("late nodes get as many neighbours as they need, and the links then settle", () => {
  const fleet = rollOut([0]);
  for (const _ of upTo(8)) {
    const late = upTo(10).map(() => fleet.add([0]));
    fleet.run(1);
    for (const { links } of late) assert.ok(links.size >= 16, `${links.size} links`);
  }
  fleet.run(25);
  const { dials } = fleet;
  fleet.run(20);
  assert.equal(fleet.dials, dials);
  assert.ok(fleet.agents.every(({ links }) => links.size >= 26));
});

test("a node at its limit replaces a distant, unused link to reach a rare blob", () => {
  const rule = busyNode();
  assert.ok(rule.need(1, 2_000).every(({ type }) => type === "enter"));
  assert.deepEqual(rule.tick(2_200), [{ type: "seek", swarm: 1 }]);
  assert.deepEqual(rule.introduced(1, [{ node: 99, distance: 2 }], 2_200), [
    { type: "close", node: 1, reason: "replaced" },
    { type: "dial", node: 99 },
  ]);
});

test("a busy node at its limit admits a newcomer a second, and keeps the link of a rare blob", () => {
  const rule = busyNode();
  rule.joined(1, 7, 0);
  const admit = (node: number, now: number) => rule.linked({ node, distance: 0 }, false, now)[0];
  assert.deepEqual(admit(97, 2_000), { type: "close", node: 3, reason: "replaced" });
  assert.deepEqual(admit(98, 2_500), { type: "close", node: 98, reason: "full" });
  assert.deepEqual(admit(98, 3_000), { type: "close", node: 5, reason: "replaced" });
});

test("every layer is found if each has other holders, and the links then settle", () => {
  const fleet = new Fleet();
  for (const at of upTo(200)) fleet.hold(fleet.add([]), at % image.length);
  fleet.run(1);
  const agent = fleet.add(image);
  fleet.run(12);
  const found = new Set([...agent.links].flatMap(({ blobs }) => [...blobs]));
  assert.equal(found.size, image.length);
  fleet.run(60);
  const { dials } = agent;
  fleet.run(40);
  assert.equal(agent.dials, dials);
  assert.ok(dials <= neighboursMax, `${dials} dials`);
});

test("a long pull of many rare layers has a fixed number of dials, and the next pull has its own", () => {
  const fleet = new Fleet();
  for (const at of upTo(240)) fleet.hold(fleet.add([]), at % 40);
  fleet.run(1);
  const agent = fleet.add([]);
  const finds = (layer: number): boolean => {
    fleet.pull(agent, [layer]);
    fleet.run(2);
    return [...agent.links].some(({ blobs }) => blobs.has(layer));
  };
  assert.ok(upTo(39).map(finds).slice(0, image.length).every(Boolean));
  assert.ok(agent.dials <= neighboursMax, `${agent.dials} dials`);
  fleet.pull(agent, []);
  fleet.run(5);
  assert.ok(!finds(39));
  fleet.pull(agent, []);
  fleet.run(11);
  assert.ok(finds(39));
});

test("a pull replaces the neighbours that it loses, however many", () => {
  const rule = new Neighbourhood<number>();
  for (const node of upTo(2 * neighboursMax)) {
    const now = node * 1_000;
    rule.need(0, now);
    assert.deepEqual(rule.introduced(0, [{ node, distance: 0 }], now), [{ type: "dial", node }]);
    rule.linked({ node, distance: 0 }, true, now);
    rule.unlinked(node, now);
  }
});

test("idle agents keep a few links, which connect all zones", () => {
  const fleet = rollOut([0]);
  for (const agent of fleet.agents) agent.needs = [];
  fleet.run(4);
  for (const agent of fleet.agents) {
    for (const other of agent.links) agent.rule.left(other, 0, fleet.now);
  }
  fleet.add([]);
  fleet.run(65);
  const reached = new Set(fleet.agents.slice(0, 1));
  for (const { links } of reached) for (const other of links) reached.add(other);
  assert.equal(reached.size, fleet.agents.length);
  const ends = fleet.agents.reduce((sum, { links }) => sum + links.size, 0);
  assert.ok(ends <= 2 * idleLinks * fleet.agents.length);
});

// Runs one roll-out: creates the nodes, schedules the faults and returns the outcome.

import { createSimulatedRandom, type SimulatedRandom } from "@sampan/env/simulated";
import type { Ms } from "@sampan/p2p/core";
import { boundMs, type Outcome, outcomeOf } from "./outcome.ts";
import { defaultSettings, type SwarmSettings } from "./settings.ts";
import type { Nature, SwarmNode } from "./swarm-node.ts";
import { SwarmWorld } from "./swarm-world.ts";

const racksPerZone = 10;
/** A swarm that takes this multiple of the bound is considered stuck. */
const boundMultipleMax = 10;
const timeoutMsMin = 60_000;

export interface Progress {
  readonly now: Ms;
  readonly complete: number;
  readonly missing: number;
}

/** `onProgress` is called for every second of virtual time. */
export function playSwarm(
  settings: SwarmSettings,
  onProgress: (progress: Progress) => void = () => undefined,
): Outcome {
  const world = new SwarmWorld({ ...defaultSettings, ...settings });
  const random = createSimulatedRandom(settings.seed, "swarm");
  const supernodes = Array.from({ length: settings.supernodes }, () => world.addSupernode());
  const agents = agentsOf(settings, random).map((agent) => world.addAgent(agent));
  const bound = boundMs(settings, agents);
  for (const supernode of supernodes) world.start(supernode);
  begin(world, agents, { random, bound });
  plan(world, supernodes, bound);
  const end = Math.max(bound * boundMultipleMax, timeoutMsMin);
  for (let now = 1_000; world.missing > 0 && now <= end; now += 1_000) {
    world.network.run(now);
    const complete = agents.filter(({ completedAt }) => completedAt !== null).length;
    onProgress({ now, complete, missing: world.missing });
  }
  return outcomeOf(world, agents, bound);
}

interface AgentPlan {
  readonly nature: Nature;
  readonly rate: number;
  readonly zone: string;
}

function agentsOf(settings: SwarmSettings, random: SimulatedRandom): readonly AgentPlan[] {
  const { nodes, faults, rate, slow, zones } = settings;
  const natures: Nature[] = [];
  const add = (nature: Nature, share: number) => {
    for (let count = Math.round(nodes * share); count > 0; count--) natures.push(nature);
  };
  add("corrupt", faults.corrupt);
  add("liar", faults.liars);
  add("stalling", faults.stalling);
  while (natures.length < nodes) natures.push("honest");
  return shuffled(natures, random).map((nature, index) => {
    const zone = index % zones;
    const rack = Math.floor(index / zones) % racksPerZone;
    const isSlow = random.fraction() < slow;
    return { nature, rate: isSlow ? rate / 4 : rate, zone: `zone-${zone}/rack-${rack}` };
  });
}

function shuffled<Item>(items: readonly Item[], random: SimulatedRandom): readonly Item[] {
  const keyed = items.map((item) => ({ item, key: random.fraction() }));
  return keyed.sort((a, b) => a.key - b.key).map(({ item }) => item);
}

/** Starts most agents at once and some late, and schedules the kills. */
function begin(
  world: SwarmWorld,
  agents: readonly SwarmNode[],
  { random, bound }: { readonly random: SimulatedRandom; readonly bound: Ms },
): void {
  const { killed, late } = world.settings.faults;
  for (const agent of agents) {
    const chance = random.fraction();
    const when = random.fraction();
    if (agent.nature === "honest" && chance < late) {
      world.network.call(when * bound, () => world.start(agent));
      continue;
    }
    world.start(agent);
    if (agent.nature !== "honest" || chance >= late + killed) continue;
    world.network.call((0.1 + when / 2) * bound, () => world.kill(agent));
  }
}

function plan(world: SwarmWorld, supernodes: readonly SwarmNode[], bound: Ms): void {
  const away = world.settings.faults.supernodeAway;
  if (away === null) return;
  const [from, to] = away;
  for (const supernode of supernodes) {
    world.network.call(from * bound, () => world.kill(supernode));
    world.network.call(to * bound, () => world.start(supernode));
  }
}

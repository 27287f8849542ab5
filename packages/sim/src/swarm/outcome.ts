// The results of a simulated swarm, compared with the theoretical lower bound.

import type { Ms } from "@sampan/p2p/core";
import type { SwarmSettings } from "./settings.ts";
import type { SwarmNode } from "./swarm-node.ts";
import type { SwarmWorld } from "./swarm-world.ts";

/** The product promises this limit for any cluster and image. */
const linksAllowed = 64;

export interface Outcome {
  /** The lower bound max(F/us, F/d, N·F/(us+Σu)), from wire rates (Kumar and Ross 2006). */
  readonly boundMs: Ms;
  /** The longest download of a surviving honest agent, measured from that agent's start. */
  readonly slowestMs: Ms;
  readonly p50Ms: Ms;
  readonly p99Ms: Ms;
  /** The 99th percentile of the time until a container runtime can read the first piece. */
  readonly firstByteP99Ms: Ms;
  /** The slowest download divided by the bound. */
  readonly ratio: number;
  /**
   * If some agents are slow: the slowest full-rate agent's time divided by what its link allows.
   */
  readonly fastRatio: number;
  readonly finished: number;
  readonly killed: number;
  /** The bytes that the source served, in copies of the image. */
  readonly sourceCopies: number;
  /** The average number of copies that a zone received from agents in other zones. */
  readonly farCopiesPerZone: number;
  /** Jain's index of the bytes that honest agents sent; 1 means all sent the same amount. */
  readonly fairness: number;
  /** The duplicate bytes that agents received, relative to the bytes that they needed. */
  readonly duplicates: number;
  /** The number of honest agents that another honest agent banned. */
  readonly wronglyBanned: number;
  /** The most links that an agent had at once, including those to supernodes. */
  readonly linksMax?: number;
  readonly problems: readonly string[];
}

/** Returns the lower bound of the download time. Malicious agents do not count. */
export function boundMs(settings: SwarmSettings, agents: readonly SwarmNode[]): Ms {
  const rates = agents.filter(({ nature }) => nature === "honest").map(({ rate }) => rate);
  const bits = settings.bytes * 8;
  const seedRate = settings.seedRate * Math.min(settings.supernodes, settings.layers ?? 1);
  const sum = rates.reduce((total, rate) => total + rate, 0);
  const slowest = rates.reduce((least, rate) => Math.min(least, rate), Number.POSITIVE_INFINITY);
  const seconds = Math.max(
    bits / seedRate,
    bits / slowest,
    (rates.length * bits) / (seedRate + sum),
  );
  return seconds * 1000;
}

export function outcomeOf(world: SwarmWorld, agents: readonly SwarmNode[], bound: Ms): Outcome {
  const honest = agents.filter(({ nature }) => nature === "honest");
  const living = honest.filter(({ isUp }) => isUp);
  const times = timesOf(living, ({ completedAt }) => completedAt);
  const slowest = times.at(-1) ?? 0;
  const { bytes } = world.settings;
  const received = living.length * bytes;
  const zones = new Set(living.map(({ zoneName }) => zoneName)).size;
  const unfinished = living.length - times.length;
  const missing = unfinished === 0 ? [] : [`${unfinished} agents did not get the whole image`];
  const { most } = world.links;
  const excess =
    most <= linksAllowed ? [] : [`an agent had ${most} links; the limit is ${linksAllowed}`];
  return {
    boundMs: bound,
    slowestMs: slowest,
    p50Ms: quantile(times, 0.5),
    p99Ms: quantile(times, 0.99),
    firstByteP99Ms: quantile(
      timesOf(living, ({ firstByteAt }) => firstByteAt),
      0.99,
    ),
    ratio: slowest / bound,
    fastRatio: fastRatioOf(world.settings, living),
    finished: times.length,
    killed: honest.length - living.length,
    sourceCopies: world.source.givenBytes / bytes,
    farCopiesPerZone: sumOf(living, ({ farBytes }) => farBytes) / bytes / Math.max(zones, 1),
    fairness: jain(living.map(({ sentBytes }) => sentBytes)),
    duplicates: sumOf(living, ({ wastedBytes }) => wastedBytes) / Math.max(received, 1),
    wronglyBanned: bannedAmong(honest),
    linksMax: most,
    problems: [...world.problems, ...missing, ...excess],
  };
}

/** Returns the sorted times from each agent's start, leaving out agents without one. */
function timesOf(agents: readonly SwarmNode[], of: (agent: SwarmNode) => Ms | null): Ms[] {
  const times = agents.flatMap((agent) => {
    const at = of(agent);
    return at === null ? [] : [at - agent.startedAt];
  });
  return times.sort((a, b) => a - b);
}

function quantile(sorted: readonly Ms[], share: number): Ms {
  return sorted[Math.floor(sorted.length * share)] ?? 0;
}

function fastRatioOf({ bytes, rate, slow }: SwarmSettings, living: readonly SwarmNode[]): number {
  if (slow === 0) return 1;
  const times = living
    .filter((agent) => agent.rate === rate)
    .map(({ completedAt, startedAt }) => (completedAt ?? Number.POSITIVE_INFINITY) - startedAt);
  return times.reduce((most, time) => Math.max(most, time), 0) / ((bytes * 8_000) / rate);
}

function sumOf(nodes: readonly SwarmNode[], of: (node: SwarmNode) => number): number {
  return nodes.reduce((sum, node) => sum + of(node), 0);
}

function jain(amounts: readonly number[]): number {
  const sum = amounts.reduce((total, amount) => total + amount, 0);
  const squares = amounts.reduce((total, amount) => total + amount * amount, 0);
  return squares === 0 ? 1 : (sum * sum) / (amounts.length * squares);
}

function bannedAmong(honest: readonly SwarmNode[]): number {
  const numbers = new Set(honest.map(({ number }) => number));
  const banned = honest.flatMap(({ banned: all }) => [...all].filter((one) => numbers.has(one)));
  return new Set(banned).size;
}

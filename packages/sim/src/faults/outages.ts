// Plans the network outages of a run before it starts.

import type { Random } from "@sampan/env";

export type Host = string;
export type Direction = readonly [from: Host, to: Host];

/** A period in which no traffic passes in the given directions. */
export interface Block {
  /** The delay from the start of the outage. */
  readonly atMs: number;
  readonly forMs: number;
  readonly directions: readonly Direction[];
  /** If true, messages are lost. Otherwise they arrive when the block ends. */
  readonly drops: boolean;
}

export interface Outage {
  readonly type: OutageType;
  readonly atMs: number;
  /** The affected hosts, for the report. */
  readonly hosts: readonly Host[];
  readonly blocks: readonly Block[];
}

interface Sides {
  /** At least one host, at most half of them. */
  readonly few: readonly Host[];
  readonly rest: readonly Host[];
  readonly forMs: number;
}

type Shape = (sides: Sides, random: Random) => readonly Block[];

const outagesMax = 4;
const outageMsMax = 8_000;
/** The range runs from less than a heartbeat interval to more than an election timeout. */
const flapMsMin = 50;
const flapMsMax = 1_500;

const shapes = {
  partition: ({ few, forMs, rest }) => [cut(between(few, rest), forMs)],
  "one-way-partition": ({ few, forMs, rest }, random) => [
    cut(random.int(2) === 0 ? oneWay(few, rest) : oneWay(rest, few), forMs),
  ],
  /** Some hosts still reach both sides, so two majorities overlap. */
  bridge: ({ few, forMs, rest }) => [cut(between(few, rest.slice(rest.length >> 1)), forMs)],
  flapping: ({ few, forMs, rest }, random) => {
    const flapMs = flapMsMin + random.int(flapMsMax);
    const flap = cut(between(few, rest), flapMs);
    const length = 1 + Math.ceil(forMs / (2 * flapMs));
    return Array.from({ length }, (_, at) => ({ ...flap, atMs: 2 * at * flapMs }));
  },
  clog: ({ few, forMs, rest }) => [{ ...cut(between(few, rest), forMs), drops: false }],
  /** Hosts are clogged one by one, and freed in another order (FoundationDB's swizzle). */
  swizzle: ({ few, forMs, rest }, random) => {
    const all = [...few, ...rest];
    return all.slice(0, few.length + 1).map((host, at) => {
      const atMs = (random.fraction() * forMs) / 2;
      const endMs = ((1 + random.fraction()) * forMs) / 2;
      const directions = between([host], all.toSpliced(at, 1));
      return { atMs, forMs: endMs - atMs, directions, drops: false };
    });
  },
} satisfies Record<string, Shape>;

export type OutageType = keyof typeof shapes;

const outageTypes = Object.keys(shapes) as readonly OutageType[];

/** Plans one or more outages, which may overlap. Requires at least three hosts. */
export function planOutages(
  random: Random,
  hosts: readonly Host[],
  durationMs: number,
): readonly Outage[] {
  return Array.from({ length: 1 + random.int(outagesMax) }, () => {
    const type = outageTypes[random.int(outageTypes.length)] ?? "partition";
    const rest = shuffled(random, hosts);
    const few = rest.splice(0, 1 + random.int(hosts.length >> 1));
    const blocks = shapes[type]({ few, rest, forMs: random.fraction() * outageMsMax }, random);
    return { type, atMs: random.fraction() * durationMs, hosts: few, blocks };
  });
}

function cut(directions: readonly Direction[], forMs: number): Block {
  return { atMs: 0, forMs, directions, drops: true };
}

function oneWay(senders: readonly Host[], receivers: readonly Host[]): readonly Direction[] {
  return senders.flatMap((from) => receivers.map((to): Direction => [from, to]));
}

export function between(some: readonly Host[], others: readonly Host[]): readonly Direction[] {
  return [...oneWay(some, others), ...oneWay(others, some)];
}

function shuffled(random: Random, hosts: readonly Host[]): Host[] {
  const left = [...hosts];
  return hosts.flatMap(() => left.splice(random.int(left.length), 1));
}

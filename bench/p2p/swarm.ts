// Distributes one random blob to N nodes over rate-limited links. Compares Sampan with BitTorrent
// (aria2), direct pulls from the registry (curl) and the lower bound.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BenchOptions, BenchRefusal, type Better, type Row, row } from "../harness/result.ts";
import { aria2 } from "./aria2.ts";
import { goodput, swarmBound } from "./bound.ts";
import { direct } from "./direct.ts";
import { randomBlob } from "./random-blob.ts";
import { type Round, runRound } from "./round.ts";
import { justStarted, sampan } from "./sampan.ts";
import { starMissing } from "./star.ts";
import type { Way } from "./way.ts";

const peersKnown: Readonly<Record<string, Way>> = { aria2, curl: direct };

interface Figure {
  readonly of: keyof Round;
  readonly work: string;
  readonly unit: string;
  readonly better: Better;
  /** The target ratio, by peer. */
  readonly targets?: Readonly<Record<string, number>>;
}

const figures: readonly Figure[] = [
  {
    of: "last",
    work: "time until the last node finishes",
    unit: "s",
    better: "less",
    targets: { aria2: 1.3 },
  },
  { of: "half", work: "time until half of the nodes finish", unit: "s", better: "less" },
  { of: "copies", work: "sent by the origin", unit: "copies", better: "less" },
  { of: "originCpu", work: "CPU, origin", unit: "s", better: "less" },
  {
    of: "nodesCpu",
    work: "CPU, all nodes",
    unit: "s",
    better: "less",
    targets: { aria2: 1 / 1.4 },
  },
  { of: "originMemory", work: "memory peak, origin", unit: "MB", better: "less" },
  { of: "nodeMemory", work: "memory peak, a node", unit: "MB", better: "less" },
];

/** The target for the last node, as a multiple of the bound including header overhead. */
const overBoundMax = 1.15;
/** V8 is still compiling during an agent's first few hundred MB, so warm the agents up. */
const warmUp = { blobs: 3, bytes: 100e6 };
const copiesMax = 1.1;

export async function benchSwarm(options: BenchOptions): Promise<Row[]> {
  const ways = [sampan, justStarted, ...options.peers.map(peerNamed)];
  const missing = [starMissing(), ...ways.map((way) => way.missing())];
  const complaints = missing.filter((text) => text !== null);
  if (complaints.length > 0) throw new BenchRefusal(complaints.join("\n"));
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const rounds = new Map<Way, Round[]>(ways.map((way) => [way, []]));
  try {
    const blob = randomBlob(join(directory, "blob"), options.swarm.bytes);
    const warmUps = Array.from({ length: warmUp.blobs }, (_, index) =>
      randomBlob(join(directory, `warm-up-${index}`), warmUp.bytes),
    );
    for (let number = 1; number <= options.rounds; number += 1) {
      for (const way of ways) {
        const round = await runRound(way, { directory, blob, warmUps, links: options.swarm });
        rounds.get(way)?.push(round);
        console.error(`${way.name}, round ${number} of ${options.rounds}: ${describe(round)}`);
      }
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return rowsOf(rounds, options);
}

function peerNamed(name: string): Way {
  const peer = peersKnown[name];
  if (peer !== undefined) return peer;
  throw new BenchRefusal(`unknown peer ${name}; available: ${Object.keys(peersKnown).join(", ")}`);
}

function describe(round: Round): string {
  return figures.map(({ of, work, unit }) => `${work} ${round[of].toFixed(2)} ${unit}`).join(", ");
}

function rowsOf(rounds: ReadonlyMap<Way, readonly Round[]>, options: BenchOptions): Row[] {
  const [ours = [], fresh = [], ...peers] = [...rounds.values()];
  const names = [...rounds.keys()].map((way) => way.name).slice(2);
  const bound = swarmBound(options.swarm.bytes, options.swarm) / goodput;
  const held = (of: keyof Round, name: string, limit: number, bar: number): Row => {
    const what = { ...figureOf(of), rounds: options.rounds, bar };
    return row(
      what,
      ours.map((round) => round[of]),
      { name, figures: [limit] },
    );
  };
  const beside = figures.flatMap((figure) => {
    const mine = ours.map((round) => round[figure.of]);
    const what = { ...figure, rounds: options.rounds };
    if (peers.length === 0) return [row(what, mine, null)];
    return peers.map((peer, index) => {
      const name = names[index] ?? "";
      const theirs = peer.map((round) => round[figure.of]);
      return row({ ...what, bar: figure.targets?.[name] ?? null }, mine, { name, figures: theirs });
    });
  });
  const limits = [
    held("last", "bound", bound, 1 / overBoundMax),
    held("copies", "limit", copiesMax, 1),
  ];
  const afterStart = (["last", "nodesCpu"] as const).map((of) => {
    const figure = figureOf(of);
    return row(
      { ...figure, work: `agents just started: ${figure.work}`, rounds: options.rounds },
      fresh.map((round) => round[of]),
      of === "last" ? { name: "bound", figures: [bound] } : null,
    );
  });
  return [...limits, ...beside, ...afterStart];
}

function figureOf(of: keyof Round): Figure {
  const figure = figures.find((each) => each.of === of);
  if (figure === undefined) throw new Error(`no figure ${of}`);
  return figure;
}

// Downloads one large file to one node over an unlimited link, where CPU time is the limit. Compares
// Sampan with the last release and with Dragonfly, whose scheduler and seed peer count as the
// supernode.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isPrepared, prepare } from "#clients/built-programs";
import { previousVersion, releasedNeed, releasedProgram } from "#clients/swarm/released";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { dragonfly, dragonflyFolder } from "./dragonfly.ts";
import { type FileSharing, sampanFiles, swarmOnly } from "./file-ways.ts";
import { type Cost, measureWorkloads, type Workload } from "./large-round.ts";
import { randomBlob } from "./random-blob.ts";
import { withScene } from "./scene.ts";
import { starMissing } from "./star.ts";

const release = previousVersion;
const links = { nodes: 1, rate: Number.POSITIVE_INFINITY };
/** A first file shows that the daemons have found each other. Dragonfly shares none up to 16 MiB. */
const warmUpBytes = 20 * 1024 * 1024;

const labels: Readonly<Record<keyof Cost, readonly [label: string, unit: string]>> = {
  time: ["time", "s"],
  nodeCpu: ["CPU, dfget and agent", "s"],
  agentCpu: ["CPU, agent", "s"],
  mainThreadPercent: ["share of the agent's main thread", "%"],
  originCpu: ["CPU, supernode", "s"],
  agentMemory: ["memory peak, agent", "MB"],
  originMemory: ["memory peak, supernode", "MB"],
};

interface Figure {
  readonly workload: Workload;
  readonly of: keyof Cost;
  /** The target ratio, by peer. */
  readonly targets?: Readonly<Record<string, number>>;
  readonly limit?: number;
}

const figures: readonly Figure[] = [
  { workload: "first dfget", of: "time", targets: { Dragonfly: 1 / 2 } },
  { workload: "first dfget", of: "nodeCpu", targets: { Dragonfly: 1 / 2.5 } },
  { workload: "first dfget", of: "agentCpu" },
  { workload: "first dfget", of: "mainThreadPercent", limit: 25 },
  { workload: "first dfget", of: "originCpu", targets: { Dragonfly: 1 / 2 } },
  { workload: "first dfget", of: "agentMemory", limit: 250 },
  { workload: "first dfget", of: "originMemory" },
  { workload: "cached dfget", of: "time" },
  { workload: "cached dfget", of: "nodeCpu" },
  { workload: "hard link", of: "time", limit: 0.5 },
  { workload: "hard link", of: "nodeCpu", limit: 0.5 },
  { workload: "runtime pull", of: "time" },
  { workload: "runtime pull", of: "agentCpu" },
  { workload: "runtime pull", of: "originCpu" },
  { workload: "runtime pull", of: "agentMemory", limit: 250 },
];

/** Each sequence starts with empty caches, which its first workload fills. */
const sequences: readonly (readonly Workload[])[] = [
  ["first dfget", "cached dfget", "hard link"],
  ["runtime pull"],
];

interface Contender extends FileSharing {
  readonly skips?: Workload;
}

interface Result {
  readonly name: string;
  readonly workload: Workload;
  readonly cost: Cost;
}

export async function benchLargeFile(options: BenchOptions): Promise<Row[]> {
  const wanted = figures.filter(({ workload }) => workload.includes(options.only));
  if (wanted.length === 0) {
    throw new BenchRefusal(`--only matches none of: ${sequences.flat().join(", ")}`);
  }
  const contenders = await prepareContenders(options);
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const results: Result[] = [];
  try {
    const blob = randomBlob(join(directory, "file"), options.swarm.bytes);
    const warmUps = [randomBlob(join(directory, "warm-up"), warmUpBytes)];
    for (let round = 1; round <= options.rounds; round += 1) {
      for (const { contender, workloads } of planRound(contenders, options.only)) {
        const costs = await withScene({ directory, blob, warmUps, links }, (scene) =>
          measureWorkloads(contender, workloads, scene),
        );
        for (const [workload, cost] of costs) {
          results.push({ name: contender.name, workload, cost });
          const took = `${cost.time.toFixed(2)} s, ${cost.nodeCpu.toFixed(2)} CPU s on the node`;
          console.error(`${contender.name}, round ${round}, ${workload}: ${took}`);
        }
      }
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return wanted.flatMap((figure) => rowsOf(figure, contenders, results));
}

/** Returns Sampan and then its peers. */
async function prepareContenders({ peers, swarm }: BenchOptions): Promise<Contender[]> {
  // The default caches depend on the disk, and must not be smaller than the file.
  const cache = `${Math.ceil((4 * swarm.bytes) / 2 ** 30)}GiB`;
  const settings = { SAMPAN_CACHE: cache, SAMPAN_SUPERNODE_CACHE: cache };
  const shared = { settings, dfgetFlags: swarmOnly };
  const known = new Map<string, readonly Contender[]>([
    [release, [sampanFiles(release, { ...shared, program: releasedProgram(release) })]],
    ["dragonfly", [{ ...dragonfly, skips: "runtime pull" }]],
    ["none", []],
  ]);
  const defaults = dragonflyFolder === "" ? [release] : [release, "dragonfly"];
  const names = peers.length > 0 ? peers : defaults;
  const contenders = [sampanFiles("sampan", shared)];
  for (const name of names) {
    const peer = known.get(name);
    if (peer === undefined) {
      throw new BenchRefusal(`unknown peer ${name}; available: ${[...known.keys()].join(", ")}`);
    }
    contenders.push(...peer);
  }
  const unbuilt = (names.includes(release) ? [releasedNeed(release)] : []).filter(
    (need) => !isPrepared(need),
  );
  const missing = [
    starMissing(),
    ...unbuilt.map((need) => need.whyUnavailable()),
    ...contenders.map((contender) => contender.missing()),
  ].filter((text) => text !== null);
  if (missing.length > 0) throw new BenchRefusal(missing.join("\n"));
  for (const need of unbuilt) await prepare(need);
  return contenders;
}

function* planRound(contenders: readonly Contender[], only: string) {
  for (const sequence of sequences) {
    for (const contender of contenders) {
      const isWanted = (work: Workload) => work.includes(only) && work !== contender.skips;
      const workloads = sequence.filter((work, index) => index === 0 || isWanted(work));
      if (sequence.some(isWanted)) yield { contender, workloads };
    }
  }
}

function rowsOf(
  { workload, of, targets, limit }: Figure,
  contenders: readonly Contender[],
  results: readonly Result[],
): Row[] {
  const [sampan, ...peers] = contenders.map(({ name }) => {
    const own = results.filter((result) => result.name === name && result.workload === workload);
    return { name, figures: own.map(({ cost }) => cost[of]) };
  });
  const ours = sampan?.figures ?? [];
  const [label, unit] = labels[of];
  const work = `${workload}: ${label}`;
  const what = { work, unit, better: "less", rounds: ours.length } as const;
  const rows = peers
    .filter((peer) => peer.figures.length > 0)
    .map((peer) => row({ ...what, bar: targets?.[peer.name] ?? null }, ours, peer));
  if (limit !== undefined) {
    rows.push(row({ ...what, bar: 1 }, ours, { name: "limit", figures: [limit] }));
  }
  return rows.length > 0 ? rows : [row(what, ours, null)];
}

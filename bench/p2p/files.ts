// Distributes one file to N nodes over rate-limited links, with and without compression: a tar of a
// Debian root filesystem, which shrinks, and random data, which does not.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";
import { directDownload, sampanFiles, swarmOnly, withDfget } from "./file-ways.ts";
import { randomBlob } from "./random-blob.ts";
import { rootFilesystem } from "./root-filesystem.ts";
import { type Round, runRound } from "./round.ts";
import { starMissing } from "./star.ts";
import type { Blob, Way } from "./way.ts";

interface Workload {
  readonly name: string;
  create(file: string, bytes: number): Blob | Promise<Blob>;
  /** The target for the time without compression, divided by the time with it. */
  readonly speedUp: number;
}

const workloads: readonly Workload[] = [
  { name: "Debian tar", create: rootFilesystem, speedUp: 1.4 },
  { name: "random data", create: randomBlob, speedUp: 1 / 1.05 },
];

const compressing = throughSwarm("sampan", true);
const plain = throughSwarm("no compression", false);
const copiesMax = 1.2;
/** Agents are long-lived, so each first fetches a file of this share of the size. */
const warmUpShare = 0.5;

const figures = [
  { of: "last", work: "time until the last node finishes", unit: "s" },
  { of: "copies", work: "sent by the source", unit: "copies" },
  { of: "nodesCpu", work: "CPU, all nodes", unit: "s" },
] as const;

export async function benchFiles(options: BenchOptions): Promise<Row[]> {
  const unknown = options.peers.find((peer) => peer !== directDownload.name);
  if (unknown !== undefined) throw new BenchRefusal(`unknown peer ${unknown}; available: curl`);
  const missing = starMissing() ?? compressing.missing();
  if (missing !== null) throw new BenchRefusal(missing);
  const ways = [compressing, plain, ...(options.peers.length > 0 ? [directDownload] : [])];
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const rows: Row[] = [];
  try {
    for (const workload of workloads.filter(({ name }) => name.includes(options.only))) {
      const links = options.swarm;
      const blob = await workload.create(join(directory, "file"), links.bytes);
      const warmUp = await workload.create(join(directory, "warm-up"), links.bytes * warmUpShare);
      const rounds = new Map<Way, Round[]>(ways.map((way) => [way, []]));
      for (let number = 1; number <= options.rounds; number += 1) {
        for (const way of ways) {
          const round = await runRound(way, { directory, blob, warmUps: [warmUp], links });
          rounds.get(way)?.push(round);
          const said = figures.map(
            ({ of, work, unit }) => `${work} ${round[of].toFixed(2)} ${unit}`,
          );
          console.error(`${workload.name}, ${way.name}, round ${number}: ${said.join(", ")}`);
        }
      }
      rows.push(...rowsOf(workload, rounds));
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return rows;
}

function throughSwarm(name: string, peerCompression: boolean): Way {
  const settings = { SAMPAN_PEER_COMPRESSION: String(peerCompression) };
  return withDfget(sampanFiles(name, { settings, dfgetFlags: swarmOnly }));
}

function rowsOf(workload: Workload, rounds: ReadonlyMap<Way, readonly Round[]>): Row[] {
  const peers = [...rounds.keys()].filter((way) => way !== compressing);
  return figures.flatMap(({ of, work, unit }) => {
    const measured = (way: Way): number[] => (rounds.get(way) ?? []).map((round) => round[of]);
    const ours = measured(compressing);
    const what = {
      work: `${workload.name}: ${work}`,
      unit,
      better: "less",
      rounds: ours.length,
    } as const;
    const rows = peers.map((peer) => {
      const bar = of === "last" && peer === plain ? workload.speedUp : null;
      return row({ ...what, bar }, ours, { name: peer.name, figures: measured(peer) });
    });
    if (of !== "copies") return rows;
    return [...rows, row({ ...what, bar: 1 }, ours, { name: "limit", figures: [copiesMax] })];
  });
}

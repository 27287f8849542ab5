// Simulates swarms of thousands of nodes, too many for one machine to run, with the production mesh
// (`npm run sim -- swarm`). Compares them with the lower bound and with Dragonfly's published
// result.

import { getHeapStatistics } from "node:v8";
import { defaultSettings, noFaults, playSwarm, type SwarmSettings } from "@sampan/sim/swarm";
import { type BenchOptions, BenchRefusal, type Row, row } from "../harness/result.ts";

interface Setting {
  readonly work: string;
  readonly settings: Partial<SwarmSettings>;
  /** The target for the slowest node, as a multiple of the bound. */
  readonly ratioMax: number;
}

const Mbit = 1e6;
const dragonflySeconds = 12;
const dragonflyNodes = 7_000;
/** Larger swarms run once, because they vary little and take minutes each. */
const nodesOften = 1_000;
/** The heap that the simulation needs for each node and layer. */
const heapBytesEach = 35_000;

const faulty = (faults: Partial<SwarmSettings["faults"]>) => ({
  settings: { faults: { ...noFaults, ...faults } },
});

/** Podman and CRI-O pull six layers at once. */
const image = { bytes: 1e9, layers: 20, parallel: 6, supernodes: 5 };
const imageWork = "5 supernodes, 1 GB in 20 layers, 6 at once";
/** With the product's pieces, 15,000 nodes would take hours. Two small rows show the difference. */
const coarse = { ...image, pieceBytes: 2 * 1024 * 1024 };
const coarseWork = `${imageWork}, pieces of 2 MiB instead of 128 KiB`;
/** Faster supernodes could supply 100 nodes without any peer. */
const small = { nodes: 100, seedRate: 400 * Mbit };

const settings: readonly Setting[] = [
  { work: "1,000 nodes", settings: {}, ratioMax: 1.15 },
  { work: "10,000 nodes", settings: { nodes: 10_000 }, ratioMax: 1.2 },
  { work: "30 % killed midway", ...faulty({ killed: 0.3 }), ratioMax: 1.3 },
  { work: "10 % send wrong bytes", ...faulty({ corrupt: 0.1 }), ratioMax: 1.35 },
  {
    work: "10 % announce pieces and never send them",
    ...faulty({ stalling: 0.1 }),
    ratioMax: 1.35,
  },
  {
    work: "supernode down half the time",
    ...faulty({ supernodeAway: [0.25, 0.75] }),
    ratioMax: 1.3,
  },
  {
    work: "Dragonfly's test: 7,000 nodes",
    settings: { nodes: dragonflyNodes, supernodes: 2, seedRate: 2_000 * Mbit },
    ratioMax: 1.2,
  },
  { work: `100 nodes, ${imageWork}`, settings: { ...image, ...small }, ratioMax: 1.25 },
  { work: `100 nodes, ${coarseWork}`, settings: { ...coarse, ...small }, ratioMax: 1.25 },
];

/** It needs a heap of 10 GB, so it runs only if `--only` selects it. */
const largest: Setting = {
  work: `15,000 nodes, ${coarseWork}`,
  settings: { ...coarse, nodes: 15_000 },
  ratioMax: 1.25,
};

export async function benchSimulatedSwarm({ only, rounds }: BenchOptions): Promise<Row[]> {
  const wanted =
    only === "" ? settings : [...settings, largest].filter(({ work }) => work.includes(only));
  for (const setting of wanted) checkHeap(setting);
  return wanted.flatMap((setting) => rowsOf(setting, rounds));
}

function checkHeap({ work, settings: changed }: Setting): void {
  const { nodes, layers } = { ...defaultSettings, ...changed };
  const bytes = nodes * layers * heapBytesEach;
  if (bytes <= getHeapStatistics().heap_size_limit) return;
  const option = `--max-old-space-size=${Math.ceil(bytes / 2 ** 20)}`;
  throw new BenchRefusal(`"${work}" needs a larger heap; set NODE_OPTIONS=${option}`);
}

function rowsOf({ work, settings: changed, ratioMax }: Setting, rounds: number): Row[] {
  const all: SwarmSettings = { ...defaultSettings, ...changed };
  const seeds = all.nodes > nodesOften ? 1 : rounds;
  const outcomes = Array.from({ length: seeds }, (_, at) => playSwarm({ ...all, seed: at + 1 }));
  const problems = outcomes.flatMap((outcome) => outcome.problems);
  if (problems.length > 0) throw new Error(`${work}: ${problems.join(", ")}`);
  const what = { work, unit: "s, slowest", better: "less", rounds: seeds } as const;
  const ours = outcomes.map(({ slowestMs }) => slowestMs / 1000);
  const bound = outcomes.map(({ boundMs }) => boundMs / 1000);
  const rows = [row({ ...what, bar: 1 / ratioMax }, ours, { name: "bound", figures: bound })];
  if (all.nodes === dragonflyNodes) {
    rows.push(row(what, ours, { name: "Dragonfly, 2016", figures: [dragonflySeconds] }));
  }
  return rows;
}

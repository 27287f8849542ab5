// Compares pulling one large blob over a fast link through an agent with curl from the registry. No
// peer has the blob, so the agent cannot be faster, and it must not be slower either.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BenchOptions, BenchRefusal, type Better, type Row, row } from "../harness/result.ts";
import { direct } from "./direct.ts";
import { pull, startOrigin } from "./origin.ts";
import { randomBlob } from "./random-blob.ts";
import { type Round, runRound } from "./round.ts";
import { mirror, sampan } from "./sampan.ts";
import { starMissing } from "./star.ts";
import type { Ready, Scene } from "./way.ts";

const bytes = 1e9;
const warmUpBytes = 20e6;
const links = { nodes: 1, rate: 1e9 };

const figures: readonly {
  readonly of: keyof Round;
  readonly work: string;
  readonly unit: string;
  readonly better: Better;
  readonly bar?: number;
}[] = [
  { of: "last", work: "1 GB at 1 Gbit/s", unit: "s", better: "less", bar: 0.95 },
  { of: "originCpu", work: "CPU, origin", unit: "s", better: "less" },
  { of: "nodesCpu", work: "CPU, node", unit: "s", better: "less" },
  { of: "originMemory", work: "memory peak, origin", unit: "MB", better: "less" },
  { of: "nodeMemory", work: "memory peak, node", unit: "MB", better: "less" },
];

export async function benchOneNode({ rounds }: BenchOptions): Promise<Row[]> {
  const missing = [starMissing(), direct.missing()].filter((text) => text !== null);
  if (missing.length > 0) throw new BenchRefusal(missing.join("\n"));
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const taken: { readonly ours: Round[]; readonly theirs: Round[] } = { ours: [], theirs: [] };
  try {
    const blob = randomBlob(join(directory, "blob"), bytes);
    const warmUps = [randomBlob(join(directory, "warm-up"), warmUpBytes)];
    const options = { directory, blob, warmUps, links };
    for (let number = 1; number <= rounds; number += 1) {
      const ours = await runRound({ ...sampan, prepare: prepareAgent }, options);
      const theirs = await runRound({ ...direct, prepare: prepareRegistry }, options);
      taken.ours.push(ours);
      taken.theirs.push(theirs);
      console.error(`round ${number} of ${rounds}: ${describe(ours)}; curl: ${describe(theirs)}`);
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return figures.map((figure) => {
    const of = (all: readonly Round[]) => all.map((round) => round[figure.of]);
    return row({ ...figure, rounds }, of(taken.ours), { name: "curl", figures: of(taken.theirs) });
  });
}

async function prepareAgent(scene: Scene): Promise<Ready> {
  await sampan.prepare(scene);
  return pullFrom(scene, mirror);
}

async function prepareRegistry(scene: Scene): Promise<Ready> {
  return pullFrom(scene, await startOrigin(scene));
}

/** Discards the bytes, because writing them next to the agent's cache would measure the disk. */
function pullFrom(scene: Scene, address: string): Ready {
  const { hash } = scene.blob;
  return {
    async fetch(node) {
      await pull(scene, { node, address, hash, file: null });
      return null;
    },
  };
}

function describe(round: Round): string {
  return figures.map(({ of, work, unit }) => `${work} ${round[of].toFixed(2)} ${unit}`).join(", ");
}

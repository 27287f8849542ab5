// The codec alone: the size of deltas between real layers, and the CPU time and memory that they take.

import { createHash, randomBytes } from "node:crypto";
import {
  appendFileSync,
  copyFileSync,
  createReadStream,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { compressors } from "#clients/deltas/go-gzip";
import { run } from "#harness/command";
import { childrenCpuSeconds } from "../harness/process.ts";
import { type BenchOptions, isChosen, limitedRow, type Row, row } from "../harness/result.ts";
import { randomBlob } from "../p2p/random-blob.ts";
import type { Cost } from "./one-task.ts";
import { type LayerKind, layerKinds, realLayers } from "./real-layers.ts";

const percentMax: Readonly<Record<LayerKind, number>> = { Python: 2, npm: 5, Debian: 16 };
const megabytesMax = 200;
const model = { bytes: 91e6, tensorBytes: 0.6e6 };
const largeBytes = 2 * 2 ** 30;

type Pair = readonly [base: string, target: string];

async function measure([base, target]: Pair, directory: string, rounds: number) {
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(target)) hash.update(chunk);
  const files = [base, target, join(directory, "delta"), `sha256:${hash.digest("hex")}`];
  const program = fileURLToPath(new URL("./one-task.js", import.meta.url));
  const task = async (type: string): Promise<Cost> =>
    JSON.parse(await run(process.execPath, [program, type, ...files]));
  const costs = { make: [] as Cost[], apply: [] as Cost[] };
  for (let round = 0; round < rounds; round++) {
    costs.make.push(await task("make"));
    costs.apply.push(await task("apply"));
  }
  return {
    ...costs,
    percent: (100 * statSync(join(directory, "delta")).size) / statSync(target).size,
  };
}

async function gunzipSeconds(file: string, rounds: number): Promise<number[]> {
  const seconds: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const before = childrenCpuSeconds();
    await run("gzip", ["--test", file]);
    seconds.push(childrenCpuSeconds() - before);
  }
  return seconds;
}

async function packageRows(kind: LayerKind, directory: string, rounds: number): Promise<Row[]> {
  const [first, second] = await realLayers(kind);
  const rows: Row[] = [];
  for (const compressor of compressors) {
    const target = `${second}.${compressor}`;
    const isMain = compressor === "gzip";
    const found = await measure([`${first}.${compressor}`, target], directory, isMain ? rounds : 1);
    const work = `${kind} packages, ${Math.round(statSync(target).size / 1e6)} MB, Go's ${compressor}`;
    const size = { work, unit: "% of the layer", rounds: 1 };
    if (!isMain) return [...rows, row({ ...size, better: "less" }, [found.percent], null)];
    const cpu = (costs: readonly Cost[]) => costs.map(({ cpuSeconds }) => cpuSeconds);
    const gunzip = { name: "gzip -d", figures: await gunzipSeconds(target, rounds) };
    rows.push(
      limitedRow(size, [found.percent], percentMax[kind]),
      row({ work, unit: "CPU s to make", better: "less", rounds }, cpu(found.make), null),
      row(
        { work, unit: "CPU s to apply", better: "less", bar: 0.5, rounds },
        cpu(found.apply),
        gunzip,
      ),
    );
  }
  return rows;
}

/** Weights are as good as random bytes to a diff. */
async function modelRow(directory: string): Promise<Row> {
  const pair = [
    randomBlob(join(directory, "model-1"), model.bytes).file,
    join(directory, "model-2"),
  ] as const;
  copyFileSync(...pair);
  await using file = await open(pair[1], "r+");
  await file.write(randomBytes(model.tensorBytes), { position: model.bytes / 2 });
  const { percent } = await measure(pair, directory, 1);
  const work = "uncompressed model, 91 MB, one tensor of 0.6 MB changed";
  return limitedRow(
    { work, unit: "% of the layer", rounds: 1 },
    [percent],
    1 + (100 * model.tensorBytes) / model.bytes,
  );
}

/** The layer has many copies of the Python packages, each with its bytes rotated so that no two are alike. */
async function largeRows(directory: string): Promise<Row[]> {
  const pair = [join(directory, "large-1"), join(directory, "large-2")] as const;
  const tars = (await realLayers("Python")).map((path) => readFileSync(path));
  for (let bytes = 0; bytes < largeBytes; bytes = statSync(pair[1]).size) {
    for (const [version, tar] of tars.entries()) {
      for (let at = 0; at < tar.length; at++) (tar[at] as number) += 1;
      appendFileSync(pair[version] as string, gzipSync(tar, { level: 1 }));
    }
  }
  const { make, apply, percent } = await measure(pair, directory, 1);
  const what = (unit: string) => ({ work: "large layer, 2 GiB, zlib", unit, rounds: 1 });
  return [
    row({ ...what("% of the layer"), better: "less" }, [percent], null),
    limitedRow(
      what("MB to make"),
      make.map(({ megabytes }) => megabytes),
      megabytesMax,
    ),
    limitedRow(
      what("MB to apply"),
      apply.map(({ megabytes }) => megabytes),
      megabytesMax,
    ),
  ];
}

export async function benchDeltas({ only, rounds, report }: BenchOptions): Promise<Row[]> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const workloads = [
    ...layerKinds.map((kind) => ({ name: kind, run: () => packageRows(kind, directory, rounds) })),
    { name: "model", run: async () => [await modelRow(directory)] },
    { name: "large", run: () => largeRows(directory) },
  ];
  const rows: Row[] = [];
  try {
    for (const workload of workloads.filter(({ name }) => isChosen(name, only))) {
      const found = await workload.run();
      report(found);
      rows.push(...found);
    }
    return rows;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

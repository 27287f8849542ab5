// Nodes that have one version of an image download the next with containerd, through agents of this tree
// and of the last release.

import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { previousVersion } from "#clients/swarm/released";
import { isInstalled } from "#harness/command";
import { type Build, ownBuild } from "../contenders/sampan.ts";
import { prepareReleasedBuild } from "../contenders/sampan-released.ts";
import { realLayers } from "../deltas/real-layers.ts";
import { watchProcesses } from "../harness/process-tree.ts";
import { type BenchOptions, BenchRefusal, isChosen, type Row, row } from "../harness/result.ts";
import { goodput } from "./bound.ts";
import { startContainerd } from "./containerd.ts";
import { type LayeredImage, randomImage, readImage, writeManifest } from "./layered-image.ts";
import { pushImage, startRegistry } from "./origin.ts";
import { sha256 } from "./random-blob.ts";
import { mirror, startAgents } from "./sampan.ts";
import { withScene } from "./scene.ts";
import { starMissing, sum } from "./star.ts";
import type { Stage } from "./way.ts";

type Versions = readonly [LayeredImage, LayeredImage];

const figures = [
  { of: "seconds", unit: "s" },
  { of: "percent", unit: "% of the layer, sent for each node" },
  { of: "cpu", unit: "CPU s, all agents" },
  { of: "floor", unit: "s, if every agent has the layer" },
] as const;

type Round = Record<(typeof figures)[number]["of"], number>;

function imageOf(tar: string, folder: string): LayeredImage {
  mkdirSync(folder);
  copyFileSync(`${tar}.gzip`, join(folder, "blob-1"));
  writeManifest(folder, [`sha256:${sha256(readFileSync(tar))}`]);
  return readImage(folder);
}

export async function benchUpdate({ only, rounds, swarm, report }: BenchOptions): Promise<Row[]> {
  const missing = isInstalled("ctr") ? starMissing() : "ctr: apt-get install containerd";
  if (missing !== null) throw new BenchRefusal(missing);
  const released = await prepareReleasedBuild(previousVersion);
  const directory = mkdtempSync(join(tmpdir(), "sampan-bench-"));
  const rows: Row[] = [];
  try {
    const tars = await realLayers("Python");
    const [first, second] = tars.map((tar, at) => imageOf(tar, join(directory, `image-${at}`))) as [
      LayeredImage,
      LayeredImage,
    ];
    const unrelated = randomImage(join(directory, "unrelated"), [second.bytes]);
    const link = `${swarm.rate / 1e6} Mbit/s`;
    const workloads = [
      { name: `second version, ${link}`, next: second, rate: swarm.rate, bar: 5 },
      {
        name: "second version, unlimited links",
        next: second,
        rate: Number.POSITIVE_INFINITY,
        bar: 1 / 1.1,
      },
      { name: `unrelated layer, ${link}`, next: unrelated, rate: swarm.rate, bar: 1 / 1.1 },
    ];
    for (const { name, next, rate, bar } of workloads.filter((each) => isChosen(each.name, only))) {
      const options = { directory, links: { nodes: swarm.nodes, rate } };
      const [ours, theirs]: [Round[], Round[]] = [[], []];
      for (let round = 0; round < rounds; round++) {
        ours.push(await withScene(options, (stage) => update(stage, [first, next], ownBuild)));
        theirs.push(await withScene(options, (stage) => update(stage, [first, next], released)));
      }
      const found = figures.map(({ of, unit }) =>
        row(
          {
            work: `${swarm.nodes} nodes, ${name}`,
            unit,
            better: "less",
            bar: of === "seconds" ? bar : null,
            rounds,
          },
          ours.map((each) => each[of]),
          { name: previousVersion, figures: theirs.map((each) => each[of]) },
        ),
      );
      report(found);
      rows.push(...found);
    }
    return rows;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The downloads begin right after the push, so the time includes making the delta. */
async function update(stage: Stage, [first, next]: Versions, build: Build): Promise<Round> {
  const { origin, nodes } = stage.star;
  const registry = await startRegistry(stage, build);
  const runtimes = await Promise.all(
    nodes.map((node, index) =>
      startContainerd(stage, node, { name: `containerd-${index}`, registry, server: mirror }),
    ),
  );
  const agents = watchProcesses(await startAgents(stage, registry, build));
  const download = (reference: string) =>
    Promise.all(runtimes.map((each) => each.download(reference)));
  const sentBytes = () => sum([origin, ...nodes].map((host) => host.sentBytes()));
  try {
    await download(await pushImage(stage, first));
    const reference = await pushImage(stage, next);
    const before = { sent: sentBytes(), cpu: agents.cpuSeconds(), ms: performance.now() };
    await download(reference);
    const measured = {
      seconds: (performance.now() - before.ms) / 1000,
      percent: (100 * (sentBytes() - before.sent) * goodput) / nodes.length / next.bytes,
      cpu: agents.cpuSeconds() - before.cpu,
    };
    // No transfer can be quicker than containerd's own work.
    for (const { hash } of next.blobs.slice(1))
      await Promise.all(runtimes.map((each) => each.remove(`sha256:${hash}`)));
    const againMs = performance.now();
    await download(reference);
    return { ...measured, floor: (performance.now() - againMs) / 1000 };
  } finally {
    await agents.stop();
  }
}

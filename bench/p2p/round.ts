// Runs one round of one distribution method: builds a new network, prepares it, and lets all nodes
// fetch at once.

import { performance } from "node:perf_hooks";
import { childrenCpuSeconds } from "../harness/process.ts";
import { median } from "../harness/result.ts";
import { directBound, goodput } from "./bound.ts";
import { verifyCopy } from "./random-blob.ts";
import { type SceneOptions, withScene } from "./scene.ts";
import { type Star, sum } from "./star.ts";
import type { Blob, Ready, Way } from "./way.ts";

/** A pause that excludes the processes' startup work from the measurement. */
const quiesceMs = 3_000;
const marginSeconds = 30;

export interface Round {
  /** The seconds until the last node had the blob. `half` is the median. */
  readonly last: number;
  readonly half: number;
  /** The content that the origin sent, in copies of the blob. */
  readonly copies: number;
  /** CPU seconds. A fetching program, such as curl, counts toward `nodesCpu`. */
  readonly originCpu: number;
  readonly nodesCpu: number;
  /** The largest peak of any one process, in MB. */
  readonly originMemory: number;
  readonly nodeMemory: number;
}

export function runRound(way: Way, options: SceneOptions): Promise<Round> {
  return withScene(options, async (scene) => {
    const ready = await way.prepare(scene);
    await new Promise((resolve) => setTimeout(resolve, quiesceMs));
    return await fetchAll(scene.star, ready, scene.blob);
  });
}

async function fetchAll(star: Star, ready: Ready, blob: Blob): Promise<Round> {
  const { origin, nodes } = star;
  const nodesCpu = () => sum(nodes.map((node) => node.cpuSeconds())) + childrenCpuSeconds();
  const before = { sent: origin.sentBytes(), origin: origin.cpuSeconds(), nodes: nodesCpu() };
  const start = performance.now();
  const fetches = nodes.map(async (node, index) => {
    const file = await ready.fetch(node, index);
    return { seconds: (performance.now() - start) / 1000, file };
  });
  const fetched = await inTime(Promise.all(fetches), 2 * directBound(blob.bytes, star.links));
  const round = {
    last: Math.max(...fetched.map(({ seconds }) => seconds)),
    half: median(fetched.map(({ seconds }) => seconds)),
    copies: ((origin.sentBytes() - before.sent) * goodput) / blob.bytes,
    originCpu: origin.cpuSeconds() - before.origin,
    nodesCpu: nodesCpu() - before.nodes,
    originMemory: origin.memoryPeak(),
    nodeMemory: Math.max(...nodes.map((node) => node.memoryPeak())),
  };
  for (const { file } of fetched) if (file !== null) await verifyCopy(file, blob);
  return round;
}

async function inTime<T>(work: Promise<T>, seconds: number): Promise<T> {
  const limit = seconds + marginSeconds;
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const say = () => reject(new Error(`not every node had the blob within ${limit.toFixed(0)} s`));
    timer = setTimeout(say, limit * 1000);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

// Runs one round of a roll-out: starts a registry and new agents, and lets all nodes pull each image
// at the same moment.

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { Child } from "#harness/command";
import type { Build } from "../../contenders/sampan.ts";
import { readMemory, resetPeak, untilQuiet } from "../../harness/process.ts";
import { treeCpuSeconds, unlessGone } from "../../harness/process-tree.ts";
import { type ThreadTimes, watchThreads } from "../../harness/threads.ts";
import { type LayeredImage, manifestType } from "../layered-image.ts";
import { contentUrl, pullToken, pushImage, startRegistry } from "../origin.ts";
import { sha256 } from "../random-blob.ts";
import { type Host, sum } from "../star.ts";
import type { Stage } from "../way.ts";
import type { ImagePull } from "./client.ts";

export interface Route {
  readonly name: string;
  /** The build of the registry. */
  readonly build: Build;
  startAgents(stage: Stage, registry: string): Promise<Agents>;
}

export interface Agents {
  /** One process for each node, or none in a direct pull. */
  readonly pids: readonly number[];
  /** The `host:port` from which a node pulls. */
  readonly address: string;
  readonly headers?: ImagePull["headers"];
  /** Throws if the pulls did not take the path that is to be measured. */
  checkPath?(): void;
}

/** What the servers of one host used. CPU times are in seconds for each GiB of the image. */
export interface HostCost extends ThreadTimes {
  readonly cpu: number;
  /** The sum of the processes' peaks. */
  readonly megabytes: number;
}

export interface PullCost {
  /** The time until the last node has the image. */
  readonly seconds: number;
  /** All that left the origin's host, in copies of the image. */
  readonly copies: number;
  readonly origin: HostCost;
  readonly agents: readonly HostCost[];
}

/** The interval grows with the swarm, so that sampling takes a constant share of the CPU. */
const sampleMsPerHost = 20;
/** Servers that each use less than this share of a core have finished their background work. */
const quiet = { cpuShare: 0.022, forMs: 500, msMax: 30_000 };

/** Returns a cost for each image. The same agents pull them in order. */
export async function rollOut(
  stage: Stage,
  route: Route,
  images: readonly LayeredImage[],
): Promise<PullCost[]> {
  const agents = await route.startAgents(stage, await startRegistry(stage, route.build));
  const clients = await Promise.all(stage.star.nodes.map(startClient));
  const costs: PullCost[] = [];
  for (const image of images) {
    await pushImage(stage, image);
    const pull = await describePull(stage, agents, image);
    const pullOn = (client: Child): Promise<unknown> => {
      client.process.send(pull);
      return client.nextMessage();
    };
    costs.push(await measure(stage, agents, image, () => Promise.all(clients.map(pullOn))));
    agents.checkPath?.();
  }
  return costs;
}

async function startClient(node: Host): Promise<Child> {
  const program = fileURLToPath(new URL("client.js", import.meta.url));
  const client = node.launch(process.execPath, [program], { ipc: true });
  await client.nextMessage();
  return client;
}

async function describePull(
  stage: Stage,
  { address, headers }: Agents,
  { manifestFile, blobs }: LayeredImage,
): Promise<ImagePull> {
  const authorization = `Bearer ${await pullToken(stage)}`;
  const manifestUrl = contentUrl(stage, address, "manifests", sha256(readFileSync(manifestFile)));
  return {
    headers: { ...headers, authorization, accept: `${manifestType}, */*` },
    manifest: { file: manifestFile, url: manifestUrl },
    blobs: blobs.map(({ file, hash }) => ({
      file,
      url: contentUrl(stage, address, "blobs", hash),
    })),
  };
}

/** The CPU times leave out the push, and include what the servers finish after the last pull. */
async function measure(
  { star: { origin } }: Stage,
  agents: Agents,
  { bytes }: LayeredImage,
  pullAll: () => Promise<unknown>,
): Promise<PullCost> {
  const servers = [...origin.pids(), ...agents.pids];
  await settle(servers);
  const sentBefore = origin.sentBytes();
  const originMeter = startMeter(origin.pids(), bytes);
  const agentMeters = agents.pids.map((pid) => startMeter([pid], bytes));
  const meters = [originMeter, ...agentMeters];
  const sampling = setInterval(() => {
    for (const meter of meters) meter.sample();
  }, sampleMsPerHost * meters.length);
  try {
    const startMs = performance.now();
    await pullAll();
    const seconds = (performance.now() - startMs) / 1000;
    await settle(servers);
    return {
      seconds,
      // An unlimited link does not split segments into packets, so headers add next to nothing.
      copies: (origin.sentBytes() - sentBefore) / bytes,
      origin: originMeter.read(),
      agents: agentMeters.map((meter) => meter.read()),
    };
  } finally {
    clearInterval(sampling);
  }
}

interface Meter {
  sample(): void;
  read(): HostCost;
}

function startMeter(pids: readonly number[], imageBytes: number): Meter {
  for (const pid of pids) unlessGone(resetPeak, pid);
  const cpuBefore = treeCpuSeconds(pids);
  const { sample } = watchThreads(pids);
  const gibibytes = imageBytes / 2 ** 30;
  const peakOf = (pid: number): number => readMemory(pid).recent;
  return {
    sample,
    read() {
      const { main, busiest } = sample();
      return {
        cpu: (treeCpuSeconds(pids) - cpuBefore) / gibibytes,
        main: main / gibibytes,
        busiest: busiest / gibibytes,
        megabytes: sum(pids.map((pid) => unlessGone(peakOf, pid))),
      };
    },
  };
}

async function settle(pids: readonly number[]): Promise<void> {
  const servers = { cpuSeconds: () => treeCpuSeconds(pids) };
  if (await untilQuiet(servers, quiet.forMs, quiet.msMax, quiet.cpuShare * pids.length)) return;
  console.error("the servers did not become idle, so their CPU times include other work");
}

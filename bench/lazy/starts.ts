// Starts a Python program on new nodes, and measures the time from the pull to its first output.

import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { type StargzNode, startStargzNode } from "#clients/lazy/stargz-node";
import { ownBuild } from "../contenders/sampan.ts";
import { readRanges } from "../p2p/origin.ts";
import { mirror, startAgents } from "../p2p/sampan.ts";
import { sum } from "../p2p/star.ts";
import type { Blob, Stage } from "../p2p/way.ts";

export interface Route {
  readonly name: string;
  readonly isLazy: boolean;
  readonly hasAgents: boolean;
}

export interface Start {
  /** Until the last node's first output. */
  readonly seconds: number;
  /** Sent by the registry's host, with the headers of all protocols. */
  readonly megabytes: number;
  /** Of the servers on all hosts, which share this machine's cores. */
  readonly cpuSeconds: number;
}

export interface Round {
  readonly together: Start;
  readonly later: Start | null;
}

/** It imports what a small service would. */
const modules = "argparse, asyncio, decimal, http.server, json, logging, sqlite3, ssl";
const output = "started";
const program = ["/usr/bin/python3", "-u", "-c", `import ${modules}; print("${output}")`];
/** Leaves out the startup of the daemons, and includes bytes that are sent late. */
const settleMs = 2_000;
/** Long enough for the agents to see that a start is over. */
const laterMs = 3_000;
const warmUpReads = 150;

export interface StartOptions {
  readonly image: string;
  readonly route: Route;
  /** This many nodes start at once, and any other one after them. */
  readonly together: number;
  /** A layer that a lazy start does not read. */
  readonly warmUp: Blob;
}

export async function startOnNodes(
  stage: Stage,
  { image, route, together, warmUp }: StartOptions,
): Promise<Round> {
  const [registry = ""] = image.split("/");
  if (route.hasAgents) await startAgents(stage, registry, ownBuild);
  // Real servers are long-lived, so their code is compiled and their peers are connected.
  const address = route.hasAgents ? mirror : registry;
  const reads = { address, blob: warmUp, count: warmUpReads };
  if (route.isLazy)
    await Promise.all(stage.star.nodes.map((node) => readRanges(stage, node, reads)));
  const cpuSeconds = () =>
    sum([stage.star.origin, ...stage.star.nodes].map((host) => host.cpuSeconds()));
  const starting = await Promise.allSettled(
    stage.star.nodes.map(({ network }, index) =>
      startStargzNode({
        folder: join(stage.directory, `node-${index}`),
        registry,
        route: route.hasAgents ? { mirror } : "direct",
        backgroundFetch: false,
        network,
      }),
    ),
  );
  const nodes = starting.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
  const measure = async (group: readonly StargzNode[]): Promise<Start> => {
    const sentBefore = stage.star.origin.sentBytes();
    const cpuBefore = cpuSeconds();
    const startMs = performance.now();
    const outputMs = await Promise.all(group.map((node) => firstOutput(node, image, route)));
    await sleep(settleMs);
    const megabytes = (stage.star.origin.sentBytes() - sentBefore) / 1e6;
    const seconds = (Math.max(...outputMs) - startMs) / 1000;
    return { seconds, megabytes, cpuSeconds: cpuSeconds() - cpuBefore };
  };
  try {
    for (const each of starting) if (each.status === "rejected") throw each.reason;
    await sleep(settleMs);
    const first = await measure(nodes.slice(0, together));
    if (nodes.length === together) return { together: first, later: null };
    await sleep(laterMs);
    return { together: first, later: await measure(nodes.slice(together)) };
  } finally {
    await Promise.all(nodes.map((node) => node.stop()));
  }
}

/** Returns the time of the output, once the program has ended. */
async function firstOutput(node: StargzNode, image: string, { isLazy }: Route): Promise<number> {
  const snapshotter = isLazy ? "stargz" : "overlayfs";
  const name = isLazy ? `${image}-esgz` : image;
  await node.pull(name, { snapshotter });
  const container = node.run(name, program, snapshotter);
  let outputMs = Number.NaN;
  container.process.stdout?.once("data", () => {
    outputMs = performance.now();
  });
  const printed = await container.succeeded();
  if (printed.trim() !== output) throw new Error(`the program printed: ${printed}`);
  return outputMs;
}

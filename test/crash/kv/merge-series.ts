// Splits a cluster into many regions and empties them. They must merge to a few while clients work
// and stores are killed. No write may be lost, and no scan may skip a key.

import { setTimeout as sleep } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { createGrpcTransport, type KvClient, openClient } from "@sampan/kv/client";
import { Count } from "@sampan/sim/kv-node";
import { waitFor } from "../../harness/wait.ts";
import type { PlainOptions } from "../command-line.ts";
import { LocalCluster } from "./cluster.ts";
import { runRounds, underLoad } from "./cluster-series.ts";
import { buildScanner, scanDuring, writeScannedKeys } from "./reverse-scans.ts";
import type { KvSeriesResult } from "./series.ts";

export interface MergeReport {
  readonly round: number;
  readonly seed: number;
  readonly notes: readonly string[];
  readonly failures: readonly string[];
}

const storeCount = 3;
const regionsAtEndMax = 9;
/** A store is killed when these shares of the regions are left. */
const killShares = [0.8, 0.3];
/** The round fails if no region merges for this long. */
const stallMsMax = 180_000;
const retryTimeoutMs = 120_000;
const pollMs = 200;
const writePauseMs = 50;

const keyOf = (region: number) => `merge/${String(region).padStart(6, "0")}`;
/** How PD shows those keys: the raw keyspace's prefix and the rest of the first eight bytes, in hex. */
const regionKeyStart = Buffer.from("r\0\0\0merg").toString("hex").toUpperCase();

export async function runMergeSeries(
  options: Pick<PlainOptions, "regions" | "rounds" | "seed">,
  report: (round: MergeReport) => void,
): Promise<KvSeriesResult> {
  const scanner = await buildScanner();
  return runRounds(options, {
    start: (directory) => LocalCluster.start(directory, storeCount),
    runRound: (cluster, round, seed) =>
      runRound(cluster, { round, seed }, options.regions, scanner),
    report,
  });
}

async function runRound(
  cluster: LocalCluster,
  { round, seed }: Pick<MergeReport, "round" | "seed">,
  regions: number,
  scanner: string,
): Promise<MergeReport> {
  const random = createSimulatedRandom(seed, "round");
  const log = { level: "error", format: "json", stream: process.stderr } as const;
  const env = createNodeEnv({ service: "crash-kv", log });
  const options = { endpoints: cluster.endpoints, retryTimeoutMs, keyspace: "DEFAULT" };
  const client = await openClient(env, { transport: createGrpcTransport() }, options);
  const operations = new Count();
  const notes: string[] = [];
  const killWhileMerging = async () => {
    for (const share of killShares) {
      await untilRegions(cluster, (count) => count <= regions * share);
      const store = cluster.stores[random.int(storeCount)];
      if (store === undefined) throw new Error("the cluster lacks a store");
      await store.server?.kill();
      await cluster.start(store);
    }
    await untilRegions(cluster, (count) => count <= regionsAtEndMax);
  };
  const failures = await underLoad(cluster, { seed, operations }, async () => {
    if (round > 1) await restartPd(cluster, "1h");
    await writeScannedKeys(client);
    await splitAndEmpty(client, regions);
    await untilRegions(cluster, (count) => count > regions);
    const before = await countRegions(cluster);
    await restartPd(cluster, "1s");
    const startMs = performance.now();
    let isMerging = true;
    const writing = writeWhile(client, () => (isMerging ? keyOf(random.int(regions)) : null));
    // The failure is thrown below.
    writing.catch(() => undefined);
    try {
      notes.push(await scanDuring(scanner, cluster, killWhileMerging));
    } finally {
      isMerging = false;
    }
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const after = await countRegions(cluster);
    notes.push(
      `${before} regions merged to ${after} in ${seconds} s, with ${killShares.length} stores killed`,
    );
    const written = await writing;
    await checkRows(client, written);
    notes.push(`all ${written.size} keys written during the merges are there`);
  });
  await client.close();
  notes.push(`${operations.total} operations of the workloads`);
  return { round, seed, notes, failures };
}

async function splitAndEmpty(client: KvClient, regions: number): Promise<void> {
  const keys = Array.from({ length: regions }, (_, at) => keyOf(at));
  await client.raw.batchPut(keys.map((key) => [key, "deleted"] as const));
  await client.regions("raw").split(keys);
  await client.raw.batchDelete(keys);
}

/** Restarts the members one by one, with another split-merge interval. */
async function restartPd(cluster: LocalCluster, interval: string): Promise<void> {
  cluster.release = { pdEnvironment: { SAMPAN_SPLIT_MERGE_INTERVAL: interval } };
  for (const pd of cluster.pdMembers) {
    await cluster.killPd(pd);
    await cluster.startPd(pd);
  }
}

/** Writes to the merging regions until `nextKey` returns null. Returns the last value of each key. */
async function writeWhile(
  client: KvClient,
  nextKey: () => string | null,
): Promise<ReadonlyMap<string, string>> {
  const written = new Map<string, string>();
  for (let key = nextKey(), count = 0; key !== null; key = nextKey(), count += 1) {
    await client.raw.put(key, `${count}`);
    written.set(key, `${count}`);
    await sleep(writePauseMs);
  }
  return written;
}

/** Throws unless the merged range has exactly the written rows. */
async function checkRows(client: KvClient, written: ReadonlyMap<string, string>): Promise<void> {
  const missing = new Map(written);
  for await (const { key, value } of client.raw.scan({ start: "merge/", end: "merge0" })) {
    const wanted = missing.get(key.toString());
    if (value.toString() !== wanted) throw new Error(`${key} is ${value} instead of ${wanted}`);
    missing.delete(key.toString());
  }
  if (missing.size > 0) throw new Error(`writes were lost: ${[...missing.keys()].join(", ")}`);
}

async function untilRegions(
  cluster: LocalCluster,
  isDone: (count: number) => boolean,
): Promise<void> {
  let last: number | null = null;
  // The timeout starts again with each change. PD does not respond during an election.
  while (last === null || !isDone(last)) {
    last = await waitFor<number>("the number of regions to change", () => countRegions(cluster), {
      until: (count) => count !== last || isDone(count),
      timeoutMs: stallMsMax,
      pollMs,
      retryErrors: true,
    });
  }
}

/** Counts the regions of the emptied range. The workloads fill and split others. */
async function countRegions(cluster: LocalCluster): Promise<number> {
  const { regions } = (await cluster.page("regions")) as { regions: { start_key: string }[] };
  // The first region of the range starts before it.
  return 1 + regions.filter(({ start_key }) => start_key.startsWith(regionKeyStart)).length;
}

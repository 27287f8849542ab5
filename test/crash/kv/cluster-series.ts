// Crash rounds against a cluster of real processes. While the workloads run, a region's leader is
// killed or paused. Each round measures how long writes to that region were unavailable, and runs
// the simulator's checkers on the clients' history.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Env, errorMessage } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import {
  Count,
  createNodeWorkloads,
  openTarget,
  startClients,
  type TargetOptions,
} from "@sampan/sim/kv-node";
import type { PlainOptions } from "../command-line.ts";
import { LocalCluster } from "./cluster.ts";
import { connectCluster } from "./connection.ts";
import { inTime, type KvSeriesResult, type RoundClients, wrongIn } from "./series.ts";

export interface ClusterRoundReport {
  readonly round: number;
  readonly seed: number;
  /** The store that led the region. */
  readonly store: number;
  readonly fault: string;
  readonly operations: Readonly<Record<string, number>>;
  /** The time from the fault to the first acknowledged write in that region. */
  readonly pauseMs: number;
  readonly failures: readonly string[];
}

const clients = { clients: 8, pauseMsMax: 10, tideMs: 1_000, quietShare: 0 };
const faultMsMin = 200;
const faultMsMax = 2_000;
const awayMsMax = 3_000;
const hangMs = 3_000;
const ttlMs = 300;
const probeMsMax = 60_000;

/** Stops at the first round that fails. */
export function runClusterSeries(
  options: Pick<PlainOptions, "rounds" | "seed" | "stores">,
  report: (round: ClusterRoundReport) => void,
): Promise<KvSeriesResult> {
  const start = (directory: string) => LocalCluster.start(directory, options.stores);
  return runRounds(options, { start, runRound, report });
}

interface Rounds<Report> {
  start(directory: string): Promise<LocalCluster>;
  runRound(cluster: LocalCluster, round: number, seed: number): Promise<Report>;
  report(round: Report): void;
}

/** Runs all rounds on one cluster. Its directory is retained if a round fails. */
export async function runRounds<Report extends { readonly failures: readonly string[] }>(
  { rounds, seed }: Pick<PlainOptions, "rounds" | "seed">,
  { runRound, report, start }: Rounds<Report>,
): Promise<KvSeriesResult> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-crash-cluster-"));
  const cluster = await start(directory);
  try {
    await inTime(cluster.placed());
    for (let round = 1; round <= rounds; round += 1) {
      const done = await runRound(cluster, round, seed + round - 1);
      report(done);
      if (done.failures.length > 0) return { passed: round - 1, left: directory };
    }
  } finally {
    await cluster.end();
  }
  rmSync(directory, { recursive: true });
  return { passed: rounds, left: null };
}

async function runRound(
  cluster: LocalCluster,
  round: number,
  seed: number,
): Promise<ClusterRoundReport> {
  const random = createSimulatedRandom(seed, "round");
  const operations = new Count();
  let store = 0;
  let pauseMs = 0;
  const isKilled = random.int(4) > 0;
  const failures = await underLoad(cluster, { seed, operations }, async (probe, leader) => {
    await sleep(faultMsMin + random.int(faultMsMax - faultMsMin));
    store = await leader();
    const victim = cluster.byId(store);
    if (victim === null || victim.server === null) throw new Error(`store ${store} is not up`);
    const { server } = victim;
    const faultAt = performance.now();
    const back = isKilled ? server.kill() : server.hang(hangMs);
    await probe.write();
    pauseMs = performance.now() - faultAt;
    await back;
    if (isKilled) {
      victim.server = null;
      await sleep(random.int(awayMsMax));
      await cluster.start(victim);
    }
    await sleep(random.int(1_000));
  });
  const counts = Object.fromEntries(operations.tally);
  const fault = isKilled ? "killed" : `hung for ${hangMs} ms`;
  return { round, seed, store, fault, operations: counts, pauseMs, failures };
}

interface LoadOptions {
  readonly operations: Count;
  readonly seed: number;
  readonly load?: { readonly clients: number; readonly pauseMsMax: number };
}

/**
 * Runs the workloads during `inject`, which can look up the probe region's leader. Returns the
 * failures.
 */
export async function underLoad(
  cluster: LocalCluster,
  { load, operations, seed }: LoadOptions,
  inject: (probe: Probe, leader: () => Promise<number>) => Promise<void>,
): Promise<readonly string[]> {
  const failures: string[] = [];
  try {
    const problem = (text: string) => void failures.push(text);
    const { close, ...roundClients } = await openRoundClients(cluster, seed, problem);
    const { client, workloads } = roundClients;
    await inTime(Promise.all(workloads.map((workload) => workload.setUp(client))));
    const world = { trace: () => undefined };
    const options = { ...clients, ...load };
    const running = startClients(client, { world, workloads, operations, problem }, options);
    const probe = await Probe.open(client.env, cluster);
    await inject(probe, () => probe.leader(client.target.cluster));
    await inTime(running.stop());
    failures.push(...(await inTime(wrongIn({ ...roundClients, close }))));
    await probe.close();
    close();
  } catch (error) {
    failures.push(errorMessage(error));
  }
  return failures;
}

/** Connects the simulator's workloads to the cluster over real sockets. */
export async function openRoundClients(
  cluster: LocalCluster,
  seed: number,
  problem: (text: string) => void,
): Promise<RoundClients> {
  const log = { level: "error", format: "json", stream: process.stderr } as const;
  const random = createSimulatedRandom(seed, "clients");
  const env: Env = { ...createNodeEnv({ service: "crash-kv", log }), random };
  const options: TargetOptions = {
    node: { apiVersion: "v2" },
    keys: "both",
    ttlMs,
    hasSwaps: random.int(2) === 0,
    name: `${seed}/`,
  };
  const connection = connectCluster(cluster);
  const target = openTarget(env, connection, options, problem);
  const workloads = createNodeWorkloads(env, options, problem);
  return { workloads, client: { env, target, slot: 0 }, close: () => connection.close() };
}

/** Writes one key with the production client, which retries until the write succeeds. */
export class Probe {
  static readonly #key = Buffer.from("probe");
  readonly #client: Awaited<ReturnType<typeof openClient>>;

  private constructor(client: Awaited<ReturnType<typeof openClient>>) {
    this.#client = client;
  }

  static async open(env: Env, { endpoints }: LocalCluster): Promise<Probe> {
    const parts = { transport: createGrpcTransport() };
    const options = { retryTimeoutMs: probeMsMax, keyspace: "DEFAULT" };
    const client = await openClient(env, parts, { endpoints, ...options });
    const probe = new Probe(client);
    await probe.write();
    return probe;
  }

  async write(): Promise<void> {
    await this.#client.raw.put(Probe.#key, Buffer.from("here"));
  }

  /** Commits a transaction, which also needs PD. Each uses a new key, so there are no conflicts. */
  async commit(): Promise<void> {
    const transaction = await this.#client.begin();
    transaction.put(`probe/${performance.now()}`, "here");
    await transaction.commit();
  }

  /** Returns the ID of the store that leads the key's region. */
  async leader(
    cluster: Pick<RoundClients["client"]["target"]["cluster"], "region">,
  ): Promise<number> {
    const key = Buffer.concat([Buffer.of(0x72, 0, 0, 0), Probe.#key]);
    const { context } = await cluster.region(key);
    return Number(context.peer?.storeId ?? 0n);
  }

  close(): Promise<void> {
    return this.#client.close();
  }
}

// Crash rounds against a registry whose metadata is in a cluster of real processes.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Random } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import type { Snapshot } from "@sampan/kv/txn";
import type { PlainOptions } from "../command-line.ts";
import { type Client, createClient } from "../registry/client.ts";
import {
  type Deployment,
  type DrawnFault,
  type RegistryRoundReport,
  retryTimeoutMs,
  runDeploymentRounds,
} from "../registry/deployment-series.ts";
import { pick } from "../registry/ledger.ts";
import { type Server, startProgram } from "../registry/server.ts";
import { type ClusterStore, LocalCluster } from "./cluster.ts";
import { drawFault, type Fault } from "./registry-fault.ts";
import { inTime, type KvSeriesResult } from "./series.ts";

const storesCount = 3;
const hangMs = 3_000;
const password = "crash-test-password";
/** The keyspace that a new API V2 cluster has. */
const keyspace = "DEFAULT";

/** Stops at the first round that fails. */
export async function runRegistryClusterSeries(
  options: Pick<PlainOptions, "rounds" | "seed">,
  report: (round: RegistryRoundReport) => void,
): Promise<KvSeriesResult> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-crash-registry-cluster-"));
  const cluster = await LocalCluster.start(directory, storesCount);
  const deployment = new ClusterDeployment(cluster, directory, await freePort());
  try {
    await inTime(cluster.placed());
    await deployment.startRegistry();
    const passed = await runDeploymentRounds(deployment, options, report);
    if (passed < options.rounds) return { passed, left: directory };
  } finally {
    await deployment.end();
  }
  rmSync(directory, { recursive: true });
  return { passed: options.rounds, left: null };
}

class ClusterDeployment implements Deployment {
  readonly pauseMsMax = 0;
  readonly #cluster: LocalCluster;
  readonly #directory: string;
  readonly #port: number;
  #registry: Server | null = null;

  constructor(cluster: LocalCluster, directory: string, port: number) {
    this.#cluster = cluster;
    this.#directory = directory;
    this.#port = port;
  }

  connect(): Client {
    return createClient(`http://127.0.0.1:${this.#port}`, password);
  }

  drawFault(random: Random): DrawnFault {
    const fault = drawFault(random);
    return { ...fault, inject: () => this.#inject(fault, random) };
  }

  async startRegistry(): Promise<void> {
    const listen = `127.0.0.1:${this.#port}`;
    this.#registry = startProgram({
      args: ["serve", "registry"],
      environment: {
        SAMPAN_DATA: join(this.#directory, "registry"),
        SAMPAN_STORE: `tikv://${this.#cluster.endpoints.join(",")}/${keyspace}`,
        SAMPAN_LISTEN: listen,
        SAMPAN_ADMIN_LISTEN: "off",
        SAMPAN_ADMIN_PASSWORD: password,
      },
      logFile: join(this.#directory, "registry.log"),
      origin: `http://${listen}`,
    });
    await this.#registry.ready();
  }

  async end(): Promise<void> {
    await this.#registry?.kill();
    this.#registry = null;
    await this.#cluster.end();
  }

  /** Injects the fault and waits until all processes are ready again. Returns a description. */
  async #inject({ victim, isKilled, awayMs }: Fault, random: Random): Promise<string> {
    const back = `killed, started after ${awayMs} ms`;
    if (victim === "registry") {
      await this.#registry?.kill();
      await sleep(awayMs);
      await this.startRegistry();
      return `${victim} ${back}`;
    }
    if (victim === "placement driver") {
      const pd = await this.#cluster.pdLeader();
      await this.#cluster.killPd(pd);
      await sleep(awayMs);
      await this.#cluster.startPd(pd);
      return `${pd.name}, the PD leader, ${back}`;
    }
    const store = await this.#drawStore(victim, random);
    const name = `store ${store.id}${victim === "leader" ? ", a region leader," : ""}`;
    if (!isKilled) {
      await store.server?.hang(hangMs);
      return `${name} hung for ${hangMs} ms`;
    }
    await store.server?.kill();
    store.server = null;
    await sleep(awayMs);
    await this.#cluster.start(store);
    return `${name} ${back}`;
  }

  async #drawStore(victim: "leader" | "any store", random: Random): Promise<ClusterStore> {
    const { stores } = this.#cluster;
    const leader = victim === "leader" ? pick(random, await this.#cluster.leaders()) : undefined;
    const store = stores.find(({ id }) => id === leader) ?? pick(random, stores);
    if (store === undefined) throw new Error("the cluster has no stores");
    return store;
  }

  async stopRegistries(): Promise<(number | null)[]> {
    const code = await this.#registry?.stop();
    this.#registry = null;
    return [code ?? null];
  }

  async withSnapshot<Value>(read: (snapshot: Snapshot) => Promise<Value>): Promise<Value> {
    const env = createNodeEnv({ service: "crash", log: { level: "error", format: "pretty" } });
    const { endpoints } = this.#cluster;
    const parts = { transport: createGrpcTransport() };
    const client = await openClient(env, parts, { endpoints, keyspace, retryTimeoutMs });
    const store = client.store();
    try {
      const snapshot = await store.snapshot();
      return await read(snapshot).finally(() => snapshot.release());
    } finally {
      await store.close();
      await client.close();
    }
  }
}

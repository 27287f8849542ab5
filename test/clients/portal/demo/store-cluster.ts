// A cluster of one PD and three stores at three sites, and a workload with one hot key range.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { freeAddress } from "@sampan/env/testing/ports";
import { createGrpcTransport, type KvClient, openClient } from "@sampan/kv/client";
import { type Daemon, startDaemon } from "../../../harness/command.ts";
import { returns200 } from "../../../harness/probes.ts";
import { waitFor } from "../../../harness/wait.ts";
import { sampanProgram } from "../../registry/registry-under-test.ts";
import { end } from "../../swarm/cluster.ts";

export interface StoreCluster {
  /** PD's `HOST:PORT` for clients. */
  readonly pd: string;
  /** PD's status port, which serves its pages. */
  readonly consoleUrl: string;
  /** The `store` setting of a registry that keeps its metadata in this cluster. */
  readonly registryStore: string;
  readonly stores: readonly { readonly site: string; readonly daemon: Daemon }[];
}

type AtEnd = (stop: () => Promise<void>) => void;

export const sites = ["paris", "oslo", "rome"] as const;
/** The workload's key ranges, in key order. Each is a region. */
export const ranges = [
  "carts/",
  "customers/",
  "orders/",
  "products/",
  "reviews/",
  "stock/",
] as const;
export const hotRange = "orders/";

const workloadKeyspace = "shop";
const registryKeyspace = "registry";
const keysPerRange = 50;
const valueBytes = 1024;

/** Resolves when every region has a voter on each store. `folder` must not exist. */
export async function startStoreCluster(folder: string, atEnd: AtEnd): Promise<StoreCluster> {
  await mkdir(folder);
  const serve = (role: string, name: string, settings: Readonly<Record<string, string>>) => {
    const daemon = startDaemon(process.execPath, [sampanProgram(), "serve", role], {
      environment: { SAMPAN_DATA: join(folder, name), ...settings },
      logFile: join(folder, `${name}.log`),
    });
    atEnd(() => end(daemon));
    return daemon;
  };
  const pd = await freeAddress();
  const status = await freeAddress();
  const driver = serve("pd", "pd", {
    SAMPAN_PD_LISTEN: pd,
    SAMPAN_PD_STATUS_LISTEN: status,
    // The regions are small enough to be merged.
    SAMPAN_MAX_MERGE_REGION_SIZE: "0B",
  });
  await driver.ready(() => returns200(`http://${pd}/pd/api/v1/version`));
  const stores = await Promise.all(
    sites.map(async (site) => {
      const listen = await freeAddress();
      const daemon = serve("kv", site, {
        SAMPAN_PD: pd,
        SAMPAN_API_VERSION: "v2",
        SAMPAN_STORE_LISTEN: listen,
        SAMPAN_STATUS_LISTEN: "off",
        SAMPAN_LABELS: `zone=${site}`,
        SAMPAN_MEMORY_LIMIT: "512MiB",
      });
      await daemon.ready(() => returns200(`http://${listen}/healthz`));
      return { site, daemon };
    }),
  );
  await driver.waitFor("a voter on each store", () => isReplicated(pd), { retryErrors: true });
  for (const name of [registryKeyspace, workloadKeyspace]) {
    const body = JSON.stringify({ name });
    const response = await fetch(`http://${pd}/pd/api/v2/keyspaces`, { method: "POST", body });
    if (!response.ok) throw new Error(`cannot create keyspace ${name}: ${await response.text()}`);
  }
  const registryStore = `tikv://${pd}/${registryKeyspace}`;
  return { pd, consoleUrl: `http://${status}`, registryStore, stores };
}

async function isReplicated(pd: string): Promise<boolean> {
  const { regions } = (await (await fetch(`http://${pd}/pd/api/v1/regions`)).json()) as {
    regions: { peers: { role_name: string }[] }[];
  };
  const voters = regions.map(({ peers }) => peers.filter((peer) => peer.role_name === "Voter"));
  return voters.length > 0 && voters.every(({ length }) => length === sites.length);
}

/** Starts a continuous backup to a directory, and resolves when its first full backup exists. */
export async function startBackup(
  { pd }: StoreCluster,
  directory: string,
  atEnd: AtEnd,
): Promise<void> {
  const args = [sampanProgram(), "kv", "backup", directory, "--continuous", "--pd", pd];
  const daemon = startDaemon(process.execPath, args, { logFile: `${directory}.log` });
  atEnd(daemon.stop);
  await daemon.waitFor("the first backup", () => daemon.output().includes("created backup"));
}

export interface Traffic {
  /** Stops the workload. Throws if a request has failed before. */
  stop(): Promise<void>;
}

/**
 * Splits and fills the ranges, then reads and writes them until it is stopped. Each round writes and
 * reads ten keys of the hot range, and one key of one of the ranges in turn.
 */
export async function startTraffic({ pd }: StoreCluster, pauseMs = 100): Promise<Traffic> {
  const env = createNodeEnv({ service: "shop", log: { level: "error", format: "json" } });
  const options = { endpoints: [pd], keyspace: workloadKeyspace };
  const client = await openClient(env, { transport: createGrpcTransport() }, options);
  try {
    await waitFor("the ranges to split", () => split(client), { retryErrors: true });
    for (const range of ranges) await writeAndRead(client, keysOf(range, 0, keysPerRange));
  } catch (error) {
    await client.close();
    throw error;
  }
  let isStopped = false;
  const running = (async () => {
    for (let round = 0; !isStopped; round++) {
      await writeAndRead(client, keysOf(hotRange, round * 10, 10));
      await writeAndRead(client, keysOf(ranges[round % ranges.length] ?? hotRange, round, 1));
      await sleep(pauseMs);
    }
  })().catch((error: unknown) => {
    if (!isStopped) throw error;
  });
  // `stop` reports the failure.
  running.catch(() => {});
  return {
    async stop() {
      isStopped = true;
      // This ends a request that would otherwise be retried while the cluster stops.
      await client.close();
      await running;
    },
  };
}

async function split(client: KvClient): Promise<true> {
  await client.regions("transactional").split([...ranges]);
  return true;
}

function keysOf(range: string, first: number, count: number): string[] {
  return Array.from(
    { length: count },
    (_, at) => `${range}${1_000 + ((first + at) % keysPerRange)}`,
  );
}

async function writeAndRead(client: KvClient, keys: readonly string[]): Promise<void> {
  const transaction = await client.begin();
  await transaction.getMany(keys);
  for (const key of keys) transaction.put(key, key.padEnd(valueBytes, "."));
  await transaction.commit();
}

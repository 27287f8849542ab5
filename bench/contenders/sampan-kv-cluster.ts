// A Sampan cluster of one PD and three stores with three replicas, each in its own process. A
// cluster has one key mode, so raw and transactional are separate contenders.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freeAddress } from "@sampan/env/testing/ports";
import { waitFor } from "#harness/wait";
import type { Command } from "../harness/process.ts";
import { type Group, startGroup } from "../harness/process-group.ts";
import type { KvContender } from "../kv/comparison.ts";
import { sampanProgram } from "./sampan.ts";

const storeCount = 3;

interface Addresses {
  readonly pd: string;
  readonly stores: readonly { readonly clients: string; readonly status: string }[];
}

interface ClusterContender extends KvContender {
  start(directory: string): Promise<Group>;
}

export function createSampanKvCluster(
  kind: "raw" | "transactional",
  shared: Record<string, string> = {},
): ClusterContender {
  let chosen: Promise<Addresses> | null = null;
  return {
    name: kind,
    missing: () => null,
    start: async (directory) => {
      chosen ??= chooseAddresses();
      const cluster = await startGroup(
        kind,
        commandsOf(await chosen, join(directory, kind), shared),
      );
      try {
        await untilReplicated(cluster.url);
      } catch (error) {
        await cluster.stop();
        throw error;
      }
      return cluster;
    },
  };
}

async function chooseAddresses(): Promise<Addresses> {
  const stores: { clients: string; status: string }[] = [];
  while (stores.length < storeCount) {
    stores.push({ clients: await freeAddress(), status: await freeAddress() });
  }
  return { pd: await freeAddress(), stores };
}

function commandsOf(
  { pd, stores }: Addresses,
  directory: string,
  shared: Record<string, string>,
): Command[] {
  const command = (role: "pd" | "kv", folder: string, env: Record<string, string>) => {
    const data = join(directory, folder);
    mkdirSync(data, { recursive: true });
    return {
      name: folder,
      file: process.execPath,
      // A profiler writes its files to each process's working directory.
      directory: data,
      args: [sampanProgram, "serve", role],
      env: { ...shared, ...env, SAMPAN_DATA: join(data, "data"), SAMPAN_LOG_LEVEL: "warn" },
    };
  };
  return [
    {
      ...command("pd", "pd", { SAMPAN_PD_LISTEN: pd }),
      url: `http://${pd}`,
      readyPath: "/pd/api/v1/version",
    },
    ...stores.map(({ clients, status }, index) => ({
      ...command("kv", `store-${index + 1}`, {
        SAMPAN_PD: pd,
        SAMPAN_STORE_LISTEN: clients,
        SAMPAN_STATUS_LISTEN: status,
      }),
      url: `http://${status}`,
      readyPath: "/status",
    })),
  ];
}

interface RegionsPage {
  readonly regions: readonly {
    readonly peers: readonly { readonly role_name: string }[];
    readonly leader: { readonly store_id?: number };
  }[];
}

const stableMs = 2_000;
const replicationMsMax = 60_000;

/** Waits for the replicas. The first region starts on one store and gets its other peers later. */
async function untilReplicated(pd: string): Promise<void> {
  const read = async () => await (await fetch(`${pd}/pd/api/v1/regions`)).text();
  const readTwice = async () => ({ before: await read(), after: await sleep(stableMs).then(read) });
  await waitFor(`every region to have ${storeCount} voters and one leader`, readTwice, {
    until: ({ before, after }) => before === after && isPlaced(JSON.parse(after)),
    timeoutMs: replicationMsMax,
  });
}

function isPlaced({ regions }: RegionsPage): boolean {
  return regions.every(({ peers, leader }) => {
    const voters = peers.filter(({ role_name }) => role_name === "Voter");
    return voters.length === storeCount && leader.store_id !== undefined;
  });
}

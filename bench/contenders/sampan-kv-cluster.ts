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
import { ownBuild } from "./sampan.ts";
import type { StoreSetup } from "./sampan-kv.ts";

const storeCount = 3;

interface NodeAddresses {
  readonly clients: string;
  readonly status: string;
}

export interface Addresses {
  /** PD's members. */
  readonly members: readonly NodeAddresses[];
  readonly stores: readonly NodeAddresses[];
}

interface ClusterContender extends KvContender {
  start(directory: string): Promise<Group>;
}

export function createSampanKvCluster(
  kind: "raw" | "transactional",
  shared: Record<string, string> = {},
  setup: StoreSetup = {},
): ClusterContender {
  let chosen: Promise<Addresses> | null = null;
  return {
    name: kind,
    missing: () => null,
    start: async (directory) => {
      chosen ??= chooseAddresses(1);
      const cluster = await startGroup(
        kind,
        commandsOf(await chosen, join(directory, kind), shared, setup),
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

export async function chooseAddresses(memberCount: number): Promise<Addresses> {
  const nodes: NodeAddresses[] = [];
  while (nodes.length < memberCount + storeCount) {
    nodes.push({ clients: await freeAddress(), status: await freeAddress() });
  }
  return { members: nodes.slice(0, memberCount), stores: nodes.slice(memberCount) };
}

/** Returns the commands of PD's members, and then those of the stores. */
export function commandsOf(
  { members, stores }: Addresses,
  directory: string,
  shared: Record<string, string>,
  { build = ownBuild, memoryLimit }: StoreSetup = {},
): Command[] {
  const command = (role: "pd" | "kv", folder: string, env: Record<string, string>) => {
    const data = join(directory, folder);
    mkdirSync(data, { recursive: true });
    return {
      name: folder,
      file: process.execPath,
      // A profiler writes its files to each process's working directory.
      directory: data,
      args: [build.program, "serve", role],
      memoryLimit,
      env: {
        ...build.settings,
        ...shared,
        ...env,
        SAMPAN_DATA: join(data, "data"),
        SAMPAN_LOG_LEVEL: "warn",
      },
    };
  };
  const nameOf = (index: number) => (members.length === 1 ? "pd" : `pd-${index + 1}`);
  const initial = members.map(({ clients }, index) => `${nameOf(index)}=${clients}`).join(",");
  return [
    ...members.map(({ clients, status }, index) => ({
      ...command("pd", nameOf(index), {
        SAMPAN_NAME: nameOf(index),
        SAMPAN_INITIAL_CLUSTER: initial,
        SAMPAN_PD_LISTEN: clients,
        SAMPAN_PD_STATUS_LISTEN: status,
      }),
      url: `http://${clients}`,
      readyPath: "/pd/api/v1/version",
    })),
    ...stores.map(({ clients, status }, index) => ({
      ...command("kv", `store-${index + 1}`, {
        SAMPAN_PD: members.map((member) => member.clients).join(","),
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
export async function untilReplicated(pd: string): Promise<void> {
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

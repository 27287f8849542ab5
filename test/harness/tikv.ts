// Runs the real TiKV: one PD and some stores, from the folder that BENCH_TIKV names.

import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { type Daemon, isInstalled, startDaemon } from "./command.ts";
import { returns200 } from "./probes.ts";
import { waitFor } from "./wait.ts";

export interface TikvOptions {
  /** Defaults to 1. Each region has a replica on every store, up to three. */
  readonly storeCount?: number;
  /** Defaults to 1. */
  readonly apiVersion?: 1 | 2;
  /** API V2 always has TTL. Under API V1 it is off by default, and rules out transactions. */
  readonly ttl?: boolean;
  /** More lines for each store's configuration file, with dotted names. */
  readonly settings?: readonly string[];
}

export interface TikvCommand {
  readonly name: string;
  readonly file: string;
  readonly args: readonly string[];
  /** The process's own folder, with its configuration and data. */
  readonly directory: string;
  readonly url: string;
  /** A path below `url` that returns 200 once the process is up. */
  readonly readyPath: string;
}

export interface TikvPlan {
  /** PD's address for clients, as `HOST:PORT`. */
  readonly pd: string;
  /** The stores' addresses for clients. */
  readonly stores: readonly string[];
  /** PD's command, and then those of the stores. Running them again restarts the cluster. */
  readonly commands: readonly TikvCommand[];
}

export interface TikvCluster extends TikvPlan {
  /** In the order of `commands`. */
  readonly daemons: readonly Daemon[];
  /** Kills the processes and leaves their data. */
  stop(): Promise<void>;
}

const replicasMax = 3;
/** TiKV refuses to start unless it may open about three times this many files. */
const openFilesMax = 4096;

/** Returns why TiKV cannot run here, or null. */
export function missingTikv(): string | null {
  if (!process.env["BENCH_TIKV"]) {
    return "TiKV: set BENCH_TIKV to a folder with tikv-server and pd-server";
  }
  const absent = [program("tikv-server"), program("pd-server")].find((file) => !isInstalled(file));
  return absent === undefined ? null : `TiKV: BENCH_TIKV is set, but ${absent} is not a program`;
}

/** Starts an empty cluster below `directory`, and resolves once it serves requests. */
export async function startTikv(
  directory: string,
  options: TikvOptions = {},
): Promise<TikvCluster> {
  const plan = await planTikv(directory, options);
  const daemons: Daemon[] = [];
  const stop = async () => {
    await Promise.all(daemons.map((daemon) => daemon.kill()));
  };
  try {
    const starts = plan.commands.map(({ file, args, directory, url, readyPath }) => {
      const daemon = startDaemon(file, args, { directory, logFile: join(directory, "output.log") });
      daemons.push(daemon);
      return daemon.ready(() => returns200(url + readyPath));
    });
    await Promise.all(starts);
    await untilTikvServes(plan);
  } catch (error) {
    await stop();
    throw error;
  }
  return { ...plan, daemons, stop };
}

/** Chooses ports and writes the configuration files below `directory`. Throws if TiKV is missing. */
export async function planTikv(directory: string, options: TikvOptions = {}): Promise<TikvPlan> {
  const missing = missingTikv();
  if (missing !== null) throw new Error(missing);
  const { storeCount = 1, apiVersion = 1, ttl = false } = options;
  const command = (name: string, file: string, settings: readonly string[]) => {
    const folder = resolve(directory, name);
    const config = join(folder, "config.toml");
    mkdirSync(folder, { recursive: true });
    writeFileSync(config, `${settings.join("\n")}\n`);
    const args = ["--config", config, "--data-dir", join(folder, "data")];
    return { name, file: program(file), args, directory: folder };
  };

  const pd = await freeAddress();
  const commands: TikvCommand[] = [
    {
      ...command("pd", "pd-server", [
        'name = "pd"',
        `client-urls = "http://${pd}"`,
        `peer-urls = "http://${await freeAddress()}"`,
        // PD's parser does not accept dotted names.
        '[log]\nlevel = "warn"',
        `[replication]\nmax-replicas = ${Math.min(storeCount, replicasMax)}`,
        '[pd-server]\ndashboard-address = "none"',
        "[dashboard]\nenable-telemetry = false",
      ]),
      url: `http://${pd}`,
      readyPath: "/pd/api/v1/version",
    },
  ];
  const stores: string[] = [];
  while (stores.length < storeCount) {
    const [clients, status] = [await freeAddress(), await freeAddress()];
    stores.push(clients);
    commands.push({
      ...command(`store-${stores.length}`, "tikv-server", [
        `pd.endpoints = ["${pd}"]`,
        `server.addr = "${clients}"`,
        `server.status-addr = "${status}"`,
        'log.level = "warn"',
        `storage.api-version = ${apiVersion}`,
        `storage.enable-ttl = ${ttl || apiVersion === 2}`,
        // By default, each store fills a twentieth of the disk with a placeholder.
        'storage.reserve-space = "0KB"',
        'storage.reserve-raft-space = "0KB"',
        `rocksdb.max-open-files = ${openFilesMax}`,
        `raftdb.max-open-files = ${openFilesMax}`,
        ...(options.settings ?? []),
      ]),
      url: `http://${status}`,
      readyPath: "/status",
    });
  }
  return { pd, stores, commands };
}

interface RegionsPage {
  readonly regions?: readonly {
    readonly peers: readonly { readonly role_name: string }[];
    readonly leader?: { readonly store_id?: number };
  }[];
}

/** Waits until every store is up, and every region has a leader and all its replicas. */
export async function untilTikvServes({ pd, stores }: TikvPlan): Promise<void> {
  const read = async (path: string) => await (await fetch(`http://${pd}/pd/api/v1/${path}`)).json();
  const replicas = Math.min(stores.length, replicasMax);
  const serves = async () => {
    const { count } = (await read("stores")) as { count?: number };
    const { regions = [] } = (await read("regions")) as RegionsPage;
    const isPlaced = regions.every(
      ({ peers, leader }) =>
        leader?.store_id !== undefined &&
        peers.filter(({ role_name }) => role_name === "Voter").length === replicas,
    );
    return count === stores.length && regions.length > 0 && isPlaced;
  };
  await waitFor("TiKV to place its regions", serves, { retryErrors: true, pollMs: 250 });
}

function program(name: string): string {
  return resolve(process.env["BENCH_TIKV"] ?? "", name);
}

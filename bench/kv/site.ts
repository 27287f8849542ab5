// A PD with stores that can be added and removed, and the commands that work on it.

import { once } from "node:events";
import { rm } from "node:fs/promises";
import { createNodeEnv } from "@sampan/env/node";
import { freeAddress } from "@sampan/env/testing/ports";
import { createGrpcTransport, type KvClient, openClient } from "@sampan/kv/client";
import { waitFor } from "#harness/wait";
import type { Build } from "../contenders/sampan.ts";
import { commandsOf, untilReplicated } from "../contenders/sampan-kv-cluster.ts";
import type { MemoryLimit } from "../harness/memory-limit.ts";
import {
  type Command,
  measureCommand,
  type Running,
  startServer,
  type Usage,
} from "../harness/process.ts";

export interface SiteOptions {
  readonly build: Build;
  readonly memoryLimit: MemoryLimit;
  /** It is removed at the end. */
  readonly directory: string;
  readonly replicas: number;
}

export interface Site {
  readonly client: KvClient;
  /** PD's host and port. */
  readonly pd: string;
  /** The running stores, oldest first. */
  readonly stores: readonly Running[];
  addStore(): Promise<Running>;
  /** Resolves once the oldest store's regions have moved. It runs until `stopOldest`. */
  drainOldest(): Promise<void>;
  stopOldest(): Promise<void>;
  /** Sends SIGKILL to the oldest store, and returns a function that starts it again. */
  killOldest(): Promise<() => Promise<Running>>;
  /** Runs `sampan kv` with these arguments. */
  command(...args: string[]): Promise<Usage>;
  /** Returns the sizes that PD has for the regions, in MiB. */
  regionSizes(): Promise<number[]>;
}

interface RegionsPage {
  readonly regions: readonly {
    readonly approximate_size?: number;
    readonly peers: readonly { readonly store_id: number }[];
  }[];
}

const moveMsMax = 3_600_000;
const retryTimeoutMs = 60_000;

/** Fails as soon as PD or a store exits, because a move would wait for it and the figures would be wrong. */
export async function withSite<T>(
  options: SiteOptions,
  use: (site: Site) => Promise<T>,
): Promise<T> {
  const { build, directory, replicas } = options;
  const nodes = [];
  while (nodes.length < replicas + 2)
    nodes.push({ clients: await freeAddress(), status: await freeAddress() });
  const addresses = { members: nodes.slice(0, 1), stores: nodes.slice(1) };
  const commands = commandsOf(addresses, directory, { SAMPAN_REPLICAS: `${replicas}` }, options);
  const ended = new AbortController();
  const { signal } = ended;
  const failure = once(signal, "abort");
  const unlessCrashed = <Value>(work: Promise<Value>): Promise<Value> =>
    Promise.race([work, failure.then(() => Promise.reject(signal.reason))]);
  let starting: Promise<unknown> = Promise.resolve();
  const unused = [...commands];
  const start = (command: Command | undefined): Promise<Running> => {
    if (command === undefined) throw new Error("only one store can be added");
    return startServer({ ...command, onCrash: (error) => ended.abort(error) });
  };
  const pd = await start(unused.shift());
  const { host } = new URL(pd.url);
  const regions = async () =>
    ((await readJson(`${pd.url}/pd/api/v1/regions`)) as RegionsPage).regions;
  const stores: Running[] = [];
  const addStore = (command = unused.shift()): Promise<Running> => {
    signal.throwIfAborted();
    const started = start(command);
    starting = started.then(
      (store) => stores.push(store),
      () => null,
    );
    return started;
  };
  const drainOldest = async (): Promise<void> => {
    const { id } = (await readJson(`${stores[0]?.url}/status`)) as { readonly id: number };
    const remove = async () =>
      (await fetch(`${pd.url}/pd/api/v1/store/${id}`, { method: "DELETE" })).ok;
    await waitFor(`PD to accept the removal of store ${id}`, remove);
    await waitFor(`the regions of store ${id} to move`, regions, {
      until: (all) => all.every(({ peers }) => peers.every(({ store_id }) => store_id !== id)),
      timeoutMs: moveMsMax,
      pollMs: 250,
    });
  };
  try {
    while (stores.length < replicas) await addStore();
    if (replicas > 1) await unlessCrashed(untilReplicated(pd.url));
    const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
    const client = await openClient(
      env,
      { transport: createGrpcTransport() },
      { endpoints: [host], retryTimeoutMs },
    );
    const work = use({
      client,
      pd: host,
      stores,
      addStore,
      drainOldest,
      stopOldest: async () => await stores.shift()?.stop(),
      async killOldest() {
        const oldest = stores.shift();
        await oldest?.stop("SIGKILL");
        return () => addStore(commands.find(({ name }) => name === oldest?.name));
      },
      command: (...args) =>
        measureCommand(
          process.execPath,
          [build.program, "kv", ...args, "--pd", host],
          build.settings,
          signal,
        ),
      regionSizes: async () =>
        (await regions()).map(({ approximate_size = 0 }) => approximate_size),
    });
    return await unlessCrashed(work).finally(() => client.close());
  } finally {
    ended.abort();
    // A store that is still starting must be stopped too.
    await starting;
    await Promise.all([pd, ...stores].map((each) => each.stop()));
    await rm(directory, { recursive: true });
  }
}

export async function readJson(url: string): Promise<unknown> {
  return await (await fetch(url)).json();
}

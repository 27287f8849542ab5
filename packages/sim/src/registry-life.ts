// Opens a registry on a simulated machine, and creates the initial store that every seed starts
// from.

import "@sampan/registry/preload";
import type { Env } from "@sampan/env";
import { createSimulatedWorld, type SimulatedWorld } from "@sampan/env/simulated";
import { openEmbeddedStore } from "@sampan/kv/embedded";
import { createMemoryEngine, type MemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import { createRegistry, initialise } from "@sampan/registry";
import type { BlobStore } from "@sampan/registry/blobs";
import { createMemoryBlobs, type MemoryBlobs } from "@sampan/registry/blobs/memory";
import { overriding } from "@sampan/registry/blobs/overriding";
import type { SimulatedStore } from "./embedded-store.ts";
import type { Opened } from "./lives.ts";
import type { Distribution } from "./workloads/registry-client.ts";

export const installedName = "installed";

interface InstallOptions extends Pick<Parameters<typeof initialise>[2], "trash"> {
  /** Runs on the empty store. */
  readonly before?: (store: Store) => Promise<void>;
}

/**
 * Returns an engine with an initialised registry and whatever `fill` writes. Hashing the admin
 * password takes real time, so this runs once for all seeds.
 */
export async function installRegistry(
  fill: (store: Store) => Promise<void> = async () => undefined,
  { before, ...options }: InstallOptions = {},
): Promise<MemoryEngine> {
  const { env } = createSimulatedWorld(0);
  const engine = createMemoryEngine(env, {});
  const store = await openEmbeddedStore(env, { engine }, {});
  await before?.(store);
  const made = await initialise(env, store, { ...options, adminPassword: "not asked for in here" });
  if (!made.ok) throw new Error(`cannot initialise the registry: ${made.error.code}`);
  await fill(store);
  await store.close();
  await engine.checkpoint(installedName);
  return engine;
}

const remoteEvery = 5;

/** In some seeds the blob store counts as remote, so the registry stages uploads as on S3 (ADR 0040). */
export function createBlobsOfSeed({ env, seed }: SimulatedWorld): MemoryBlobs {
  const blobs = createMemoryBlobs(env);
  return seed % remoteEvery === 0 ? overriding(blobs, { isRemote: true }) : blobs;
}

export interface LifeOptions {
  readonly blobs: BlobStore;
  readonly graceMs: number;
  readonly uploadExpiryMs: number;
}

/**
 * Starts the /v2/ API and the background tasks. The management API is unused and needs no shutdown.
 */
export function openRegistry(
  env: Env,
  { api: store, stop: stopStore }: SimulatedStore,
  { blobs, ...options }: LifeOptions,
): Opened<Distribution> {
  const { distribution, run } = createRegistry(
    env,
    { store, blobs },
    {
      ...options,
      version: "simulated",
      externalUrl: null,
      auth: "none",
      instance: "simulated",
      // Worker threads would make the run nondeterministic.
      hashWorkers: 0,
    },
  );
  const stopping = new AbortController();
  const running = run(stopping.signal);
  const stop = async (stopClients: () => Promise<void>): Promise<void> => {
    await stopClients();
    stopping.abort();
    await running;
    await stopStore();
  };
  return { target: distribution, stop };
}

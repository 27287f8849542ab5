// One site of the replication simulation: a registry on its own machine, with one policy for each peer.

import type { DeltaCodec } from "@sampan/delta";
import { type Env, IoError } from "@sampan/env";
import type { SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import { type Snapshot, type Store, StoreError } from "@sampan/kv/txn";
import type { HttpClient } from "@sampan/oci/remote";
import { createRegistry, type Registry } from "@sampan/registry";
import { createMemoryBlobs, type MemoryBlobs } from "@sampan/registry/blobs/memory";
import { createSequencer } from "@sampan/registry/events";
import {
  type Connect,
  listQueuedChanges,
  purgeEventsBefore,
} from "@sampan/registry/replication/testing";
import {
  calmStore,
  drawStoreSettings,
  openSimulatedStore,
  type StoreSettings,
} from "../embedded-store.ts";
import type { Faults } from "../faults/faults.ts";
import { Machine, type Running } from "../machine.ts";
import { installedName } from "../registry-life.ts";
import { sendToApi } from "../workloads/api-client.ts";
import { type Answer, type Asked, type Distribution, send } from "../workloads/registry-client.ts";

export interface SiteParts {
  readonly name: string;
  /** The initial store, with `policies` policies. */
  readonly installed: MemoryEngine;
  readonly policies: number;
  /** The planted fault: only the cursor survives a restart, and not the changes that it has passed. */
  readonly losesQueue: boolean;
  /** By default, each boot draws its own. */
  readonly storeSettings?: StoreSettings;
  readonly faults: Faults;
  /** Replaces the endpoints of replication. */
  connect?(env: Env): Connect;
  /** Carries the requests to the endpoints that the store has. */
  network?(env: Env): HttpClient;
  /** Without it, every blob travels whole. */
  deltaCodec?(env: Env): DeltaCodec;
  /** Plants a fault between the registry and its store. */
  readonly alterStore?: ((store: Store) => Store) | undefined;
  problem(text: string): void;
}

interface Life {
  readonly env: Env;
  readonly store: Store;
  readonly registry: Registry;
  readonly target: Distribution;
  /** Each ends one call that is in progress. */
  readonly calls: Set<() => void>;
  /** The work of those calls. As in a real server, it must end before the store closes. */
  readonly work: Set<Promise<unknown>>;
}

export const registryOptions = {
  version: "simulated",
  externalUrl: null,
  auth: "none",
  instance: "simulated",
  graceMs: 60_000,
  uploadExpiryMs: 3_600_000,
  // Worker threads would make the run nondeterministic.
  hashWorkers: 0,
} as const;

/** How long the consumers stall before a purge. */
const stallMs = 5_000;

export class Site {
  readonly name: string;
  readonly machine: Machine<MemoryEngine>;
  readonly blobs: MemoryBlobs;
  readonly #parts: SiteParts;
  #life: Life | null = null;
  #isPurgeDue = false;
  #isCalm = false;

  constructor(world: SimulatedWorld, parts: SiteParts) {
    const { name, faults, problem } = parts;
    this.name = name;
    this.#parts = parts;
    this.blobs = createMemoryBlobs(world.env);
    const firstEngine = (env: Env) => parts.installed.openCheckpoint(installedName, env, {});
    const onCrash = (): void => {
      this.blobs.crash();
      this.#endLife();
    };
    const boot = (env: Env, engine: MemoryEngine) => this.#boot(env, engine);
    const machineParts = { name, firstEngine, boot, onCrash, faults, problem };
    this.machine = new Machine(world, machineParts, world.env.random.int(10));
  }

  /** Sends a /v2/ request. Returns null if the site is down or goes down before it responds. */
  request(method: string, pathAndQuery: string, asked?: Asked): Promise<Answer | null> {
    return this.#call((life) => send(life, { method, pathAndQuery }, asked));
  }

  /** Like `request`, for the management API. */
  api(method: string, path: string, json?: object): Promise<Answer | null> {
    return this.#call(({ registry }) => sendToApi(registry, method, path, json));
  }

  /** Reads from one snapshot. Returns null if the site or its store is unavailable. */
  read<T>(body: (snapshot: Snapshot) => Promise<T>): Promise<T | null> {
    const readFrom = async (store: Store): Promise<T> => {
      const snapshot = await store.snapshot();
      try {
        return await body(snapshot);
      } finally {
        snapshot.release();
      }
    };
    return this.#call(({ store }) => readFrom(store));
  }

  async hasEmptyQueues(): Promise<boolean> {
    const queued = await this.read((reader) => listQueuedChanges(reader, this.#parts.policies));
    return queued?.length === 0;
  }

  /** Restarts with stalled consumers, and then purges the log, including the events they have not read. */
  purge(): void {
    this.#isPurgeDue = true;
    this.machine.crash(0);
  }

  /** Stops the faults. The restart replaces a failed disk and a store that injects failures. */
  calm(): void {
    this.#isCalm = true;
    this.machine.calm();
    this.machine.crash(0);
  }

  #call<T>(body: (life: Life) => Promise<T>): Promise<T | null> {
    const life = this.#life;
    if (life === null) return Promise.resolve(null);
    return new Promise((resolve, reject) => {
      const end = (): void => resolve(null);
      life.calls.add(end);
      const work: Promise<void> = body(life)
        .then(resolve, (error: unknown) => (isUnavailable(error) ? end() : reject(error)))
        .finally(() => {
          life.calls.delete(end);
          life.work.delete(work);
        });
      life.work.add(work);
    });
  }

  #endLife(): void {
    for (const end of this.#life?.calls ?? []) end();
    this.#life = null;
  }

  async #boot(env: Env, engine: MemoryEngine): Promise<Running> {
    const settings = this.#isCalm
      ? calmStore
      : (this.#parts.storeSettings ?? drawStoreSettings(env));
    const opened = await openSimulatedStore(env, engine, settings);
    const store = this.#parts.alterStore?.(opened.api) ?? opened.api;
    if (this.#parts.losesQueue) {
      await store.transact(async (transaction) => {
        const keys = await listQueuedChanges(transaction, this.#parts.policies);
        for (const key of keys) transaction.delete(key);
      });
    }
    const { connect, network } = this.#parts;
    const deltaCodec = this.#parts.deltaCodec?.(env);
    const deps = {
      store,
      blobs: this.blobs,
      deltaCodec,
      ...(connect && { connect: connect(env) }),
    };
    const connected = { ...env, ...(network && { network: network(env) }) };
    const registry = createRegistry(connected, deps, registryOptions);
    const life: Life = {
      env,
      store,
      registry,
      target: registry.distribution,
      calls: new Set(),
      work: new Set(),
    };
    this.#life = life;
    const stopping = new AbortController();
    const running = this.#purgeIfDue(life)
      .then(() => (stopping.signal.aborted ? undefined : registry.run(stopping.signal)))
      .catch((error: unknown) => {
        if (this.#life === life) this.#parts.problem(`${this.name} failed: ${String(error)}`);
      });
    return {
      stop: async () => {
        stopping.abort();
        await running;
        this.#endLife();
        await Promise.allSettled(life.work);
        await opened.stop();
      },
    };
  }

  async #purgeIfDue({ env, store }: Life): Promise<void> {
    if (!this.#isPurgeDue) return;
    this.#isPurgeDue = false;
    const stalled = new AbortController();
    env.clock.timer(stallMs, () => stalled.abort());
    await createSequencer(env, { store }, { owner: registryOptions.instance }).run(stalled.signal);
    const everything = { beforeMs: Number.POSITIVE_INFINITY, isMeant: () => true, dryRun: false };
    try {
      await purgeEventsBefore(env, store, everything, new AbortController().signal);
    } catch (error) {
      if (!isUnavailable(error)) throw error;
    }
  }
}

function isUnavailable(error: unknown): boolean {
  return error instanceof StoreError || (error instanceof IoError && error.code !== "corrupt");
}

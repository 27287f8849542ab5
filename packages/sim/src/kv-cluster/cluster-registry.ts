// A registry that stores its metadata in the cluster, with clients that push, pull and delete. Its
// process is sometimes killed in the middle of a commit; the clients continue on the next process.

import type { Env } from "@sampan/env";
import type { SimulatedProcess, SimulatedWorld } from "@sampan/env/simulated";
import type { Entry, Store } from "@sampan/kv/txn";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import type { Count } from "../count.ts";
import type { Faults } from "../faults/faults.ts";
import type { Opened } from "../lives.ts";
import { installRegistry, openRegistry } from "../registry-life.ts";
import { attempt } from "../workloads/attempt.ts";
import { checkEvents } from "../workloads/push-pull/events.ts";
import { PushPull } from "../workloads/push-pull/push-pull.ts";
import type { Distribution } from "../workloads/registry-client.ts";
import { type RunningClients, startClients } from "../workloads/workload.ts";

export interface ClusterRegistryParts {
  /** The result of `readInstalled`. */
  readonly installed: readonly Entry[];
  readonly open: (env: Env) => Promise<Store>;
  readonly operations: Count;
  readonly faults: Faults;
  readonly problem: (text: string) => void;
}

interface Life {
  readonly process: SimulatedProcess;
  readonly running: Promise<{
    readonly store: Store;
    readonly registry: Opened<Distribution>;
    readonly clients: RunningClients;
  }>;
}

/** A push is a dozen transactions. */
const pace = { clients: 3, pauseMsMax: 2_000, tideMs: 1_000, quietShare: 0 };
const killsMax = 2;
const monthMs = 30 * 24 * 3_600_000;
const installedMax = 1_000;

/** Returns the records of a registry after its first start. */
export async function readInstalled(): Promise<readonly Entry[]> {
  const installed: Entry[] = [];
  await installRegistry(async (store) => {
    const snapshot = await store.snapshot();
    const all = { start: Buffer.alloc(0), end: null };
    installed.push(...(await snapshot.scan(all, { limit: installedMax })));
    snapshot.release();
  });
  return installed;
}

export class ClusterRegistry {
  readonly #world: SimulatedWorld;
  readonly #parts: ClusterRegistryParts;
  readonly #blobs: ReturnType<typeof createMemoryBlobs>;
  readonly #pushPull: PushPull;
  #lives = 0;
  #life: Life;

  private constructor(world: SimulatedWorld, parts: ClusterRegistryParts) {
    this.#world = world;
    this.#parts = parts;
    this.#blobs = createMemoryBlobs(world.env);
    this.#pushPull = new PushPull(world.env, parts.problem, { retainsUnreferenced: true });
    this.#life = this.#nextLife();
  }

  static async start(world: SimulatedWorld, parts: ClusterRegistryParts): Promise<ClusterRegistry> {
    const store = await parts.open(world.env);
    const install = () =>
      store.transact(async (transaction) => {
        for (const { key, value } of parts.installed) transaction.put(key, value);
      });
    while ((await attempt(install)).type !== "committed");
    return new ClusterRegistry(world, parts);
  }

  injectFaults(durationMs: number): void {
    const { random } = this.#world.env;
    this.#world.expectError(/request failed because storage is unavailable/);
    for (let kills = random.int(killsMax + 1); kills > 0; kills -= 1) {
      const fault = { type: "crash", of: "the registry", atMs: random.fraction() * durationMs };
      this.#parts.faults.schedule(this.#world.env, fault, () => {
        this.#life.process.kill();
        this.#blobs.crash();
        this.#life = this.#nextLife();
      });
    }
  }

  async stopClients(): Promise<void> {
    await (await this.#life.running).clients.stop();
  }

  /**
   * Runs the final checks after the faults have stopped, stops the registry and returns the
   * problems.
   */
  async check(): Promise<readonly string[]> {
    const { env } = this.#life.process;
    const { clients, registry, store } = await this.#life.running;
    const client = { env, target: registry.target, slot: 0 };
    const wrong = [
      ...(await this.#pushPull.proveLive(client)),
      ...(await this.#pushPull.check(client)),
      ...(await checkEvents(env, store, this.#pushPull.model)),
    ];
    await registry.stop(() => clients.stop());
    return wrong;
  }

  #nextLife(): Life {
    this.#lives += 1;
    const process = this.#world.process(`registry-${this.#lives}`);
    return { process, running: this.#open(process.env) };
  }

  async #open(env: Env): Life["running"] {
    const { open, operations, problem } = this.#parts;
    const store = await open(env);
    const options = { blobs: this.#blobs, graceMs: monthMs, uploadExpiryMs: monthMs };
    const registry = openRegistry(env, { api: store, stop: () => store.close() }, options);
    const parts = { world: this.#world, workloads: [this.#pushPull], operations, problem };
    return {
      store,
      registry,
      clients: startClients({ env, target: registry.target }, parts, pace),
    };
  }
}

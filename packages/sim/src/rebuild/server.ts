// One registry on a database that an earlier copy of itself can replace, and the rebuild command.

import { errorCode } from "@sampan/env";
import type { SimulatedProcess, SimulatedWorld } from "@sampan/env/simulated";
import type { Store } from "@sampan/kv/txn";
import { createRegistry, type Registry } from "@sampan/registry";
import type { BlobStore } from "@sampan/registry/blobs";
import { beginRebuild, type Rebuilt, rebuild } from "@sampan/registry/rebuild";
import { type Inventory, readInventory } from "@sampan/registry/recovery/testing";
import { Client, type Route, withRetries } from "../features/client.ts";
import { Database, disclosures } from "../recovery/database.ts";
import { registryOptions } from "../replication/site.ts";
import { sendToApi } from "../workloads/api-client.ts";
import { type Answer, send } from "../workloads/registry-client.ts";

/** The first two queries to a new database server may fail, and the operator then repeats the command. */
const rebuildTries = 3;

interface Life {
  readonly process: SimulatedProcess;
  readonly store: Store;
  readonly registry: Registry;
  readonly stopping: AbortController;
  readonly running: Promise<unknown>;
}

export class Server {
  readonly database: Database;
  readonly #world: SimulatedWorld;
  readonly #blobs: BlobStore;
  readonly #problems: string[];
  #life: Life | null = null;
  #starts = 0;

  constructor(world: SimulatedWorld, blobs: BlobStore, problems: string[]) {
    this.#world = world;
    this.#blobs = blobs;
    this.#problems = problems;
    const disclosure = disclosures[world.seed % disclosures.length] ?? "nothing";
    this.database = new Database(world.process("database"), disclosure);
  }

  /** Does nothing if the registry is running. */
  start(): void {
    if (this.#life !== null) return;
    const process = this.#world.process(`registry-${++this.#starts}`);
    const store = this.database.connect();
    const registry = createRegistry(process.env, { store, blobs: this.#blobs }, registryOptions);
    const stopping = new AbortController();
    const running = registry.run(stopping.signal).catch((error: unknown) => {
      if (this.#life?.registry === registry) this.#problems.push(`the registry failed: ${error}`);
    });
    this.#life = { process, store, registry, stopping, running };
  }

  /** A clean stop writes the last changes to the journal. */
  async stop(): Promise<void> {
    this.#life?.stopping.abort();
    await this.#life?.running;
    await this.#life?.registry.close();
    await this.kill();
  }

  async kill(): Promise<void> {
    const life = this.#life;
    this.#life = null;
    life?.process.kill();
    await life?.store.close();
  }

  /** Stops the registry, and does what `sampan store rebuild` does. */
  async rebuild(): Promise<Rebuilt> {
    await this.stop();
    const process = this.#world.process(`rebuild-${++this.#starts}`);
    const store = this.database.connect();
    const options = { signal: new AbortController().signal, onProgress: () => undefined };
    let rebuilt: Rebuilt | null = null;
    for (let triesLeft = rebuildTries; rebuilt === null; triesLeft -= 1) {
      try {
        await beginRebuild(store);
        rebuilt = await rebuild(process.env, { store, blobs: this.#blobs }, options);
      } catch (error) {
        if (triesLeft === 1 || errorCode(error) !== "unavailable") throw error;
      }
    }
    process.kill();
    await store.close();
    return rebuilt;
  }

  inventory(): Promise<Inventory> {
    return this.database.read(readInventory);
  }

  client(repository: string): Client<Pick<Route, "name" | "send">> {
    const request: Route["send"] = async (method, path, asked) => {
      const life = this.#life;
      const client = life && { env: life.process.env, target: life.registry.distribution };
      return client && send(client, { method, pathAndQuery: `/v2/${path}` }, asked);
    };
    return new Client(this.#world.env.clock, { name: "the registry", send: request }, repository);
  }

  /** Repeats the request until the registry accepts or refuses it. */
  api(method: string, path: string, json?: object): Promise<Answer> {
    return withRetries(
      this.#world.env.clock,
      `${method} ${path}`,
      async () => this.#life && sendToApi(this.#life.registry, method, path, json),
    );
  }
}

// A registry with its stores. Each start has a new instance name, as a pod of a deployment does.

import { assert } from "@sampan/env";
import type { SimulatedProcess, SimulatedWorld } from "@sampan/env/simulated";
import { type EmbeddedStore, openEmbeddedStore } from "@sampan/kv/embedded";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import type { HttpClient } from "@sampan/oci/remote";
import { createRegistry, type Registry } from "@sampan/registry";
import { createMemoryBlobs, type MemoryBlobs } from "@sampan/registry/blobs/memory";
import { Client } from "../features/client.ts";
import { installedName } from "../registry-life.ts";
import { registryOptions } from "../replication/site.ts";
import { sendToApi } from "../workloads/api-client.ts";
import { type Answer, type Asked, send } from "../workloads/registry-client.ts";

interface HostParts {
  readonly name: string;
  readonly installed: MemoryEngine;
  readonly network: HttpClient;
}

interface Life {
  readonly process: SimulatedProcess;
  readonly registry: Registry;
  stop(): Promise<void>;
}

export class Host {
  readonly store: EmbeddedStore;
  readonly blobs: MemoryBlobs;
  readonly #world: SimulatedWorld;
  readonly #parts: HostParts;
  #starts = 0;
  #life: Life;

  static async open(world: SimulatedWorld, parts: HostParts): Promise<Host> {
    const engine = parts.installed.openCheckpoint(installedName, world.env, {});
    return new Host(world, parts, await openEmbeddedStore(world.env, { engine }, {}));
  }

  private constructor(world: SimulatedWorld, parts: HostParts, store: EmbeddedStore) {
    this.#world = world;
    this.#parts = parts;
    this.store = store;
    this.blobs = createMemoryBlobs(world.env);
    this.#life = this.#start();
  }

  async restart(how: "stop" | "crash"): Promise<void> {
    if (how === "stop") await this.#life.stop();
    this.#life.process.kill();
    await this.store.gc(this.store.newestTimestamp());
    this.#life = this.#start();
  }

  pause(forMs: number): void {
    this.#life.process.pause(forMs);
  }

  request(method: string, pathAndQuery: string, asked?: Asked): Promise<Answer> {
    const client = { env: this.#world.env, target: this.#life.registry.distribution };
    return send(client, { method, pathAndQuery }, asked);
  }

  client(repository: string) {
    const route = {
      name: this.#parts.name,
      send: (method: string, path: string, asked?: Asked) =>
        this.request(method, `/v2/${path}`, asked),
    };
    return new Client(this.#world.env.clock, route, repository);
  }

  async api(method: string, path: string, json?: object): Promise<Answer> {
    const answer = await sendToApi(this.#life.registry, method, path, json);
    assert(answer.status < 300, `${method} ${path} is refused: ${answer.body}`);
    return answer;
  }

  /** Returns the ID of the new object. */
  readonly create = async (path: string, json: object): Promise<number> =>
    Number((await this.api("POST", path, json)).header("location")?.split("/").at(-1));

  #start(): Life {
    this.#starts += 1;
    const instance = `${this.#parts.name}-${this.#starts}`;
    const process = this.#world.process(instance);
    const env = { ...process.env, network: this.#parts.network };
    const deps = { store: this.store, blobs: this.blobs };
    const registry = createRegistry(env, deps, { ...registryOptions, instance });
    const stopping = new AbortController();
    const running = registry
      .run(stopping.signal)
      .catch((error: unknown) => env.log.error("the registry failed", { error: String(error) }));
    const stop = async () => {
      stopping.abort();
      await running;
      await registry.close();
    };
    return { process, registry, stop };
  }
}

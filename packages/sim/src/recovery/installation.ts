// Two registries on one database and one blob store, with a replica and the target of a webhook.

import { assert, type Env, IoError } from "@sampan/env";
import type { SimulatedProcess, SimulatedWorld } from "@sampan/env/simulated";
import type { MemoryEngine } from "@sampan/kv/engine/memory";
import type { Store } from "@sampan/kv/txn";
import type { HttpClient } from "@sampan/oci/remote";
import { createRegistry, type Registry } from "@sampan/registry";
import type { MemoryBlobs } from "@sampan/registry/blobs/memory";
import { calmStore } from "../embedded-store.ts";
import type { Faults } from "../faults/faults.ts";
import { Client, type Route, withRetries } from "../features/client.ts";
import { createBlobsOfSeed, installedName } from "../registry-life.ts";
import { Network, responseOf } from "../replication/network.ts";
import { registryOptions, Site } from "../replication/site.ts";
import { sendOverHttp, sendToApi } from "../workloads/api-client.ts";
import { type Answer, send } from "../workloads/registry-client.ts";
import { Database, disclosures } from "./database.ts";
import { plant } from "./planted.ts";

export const registryNames = ["registry-a", "registry-b"] as const;
/** `copy` runs on stores of its own. */
export type RegistryName = (typeof registryNames)[number] | "copy";

export interface InstallationParts {
  readonly installed: MemoryEngine;
  readonly without: string | null;
  readonly faults: Faults;
  problem(text: string): void;
}

interface Life {
  readonly process: SimulatedProcess;
  readonly store: Store;
  readonly registry: Registry;
  readonly killed: Promise<null>;
  onKill(result: null): void;
}

export class Installation {
  readonly database: Database;
  readonly blobs: MemoryBlobs;
  /** The bodies that the webhook's target has received. */
  readonly deliveries: string[] = [];
  isReplicaReachable = true;
  isWebhookReachable = true;
  readonly #world: SimulatedWorld;
  readonly #parts: InstallationParts;
  readonly #replica: Site;
  readonly #lives = new Map<RegistryName, Life>();
  readonly #clockErrorsMs = new Map<string, number>();
  #starts = 0;

  constructor(world: SimulatedWorld, parts: InstallationParts) {
    this.#world = world;
    this.#parts = parts;
    const disclosure = disclosures[world.seed % disclosures.length] ?? "nothing";
    this.database = new Database(world.process("database"), disclosure);
    this.blobs = createBlobsOfSeed(world);
    const replica = { name: "replica", policies: 0, losesQueue: false, storeSettings: calmStore };
    this.#replica = new Site(world, { ...parts, ...replica });
  }

  async setUp(replicationPolicy: object = {}): Promise<void> {
    const { env } = this.database.process;
    await this.database.start(this.#parts.installed.openCheckpoint(installedName, env, {}));
    this.#replica.machine.start();
    await this.#replica.machine.up();
    for (const name of registryNames) this.start(name);
    const endpoint = { name: "replica", type: "docker-registry", url: "http://replica" };
    await this.create("replication/policies", {
      name: "to-replica",
      dest_registry: { id: await this.create("registries", endpoint) },
      trigger: { type: "event_based" },
      enabled: true,
      override: true,
      ...replicationPolicy,
    });
    await this.create("projects/library/webhook/policies", {
      name: "pushes",
      enabled: true,
      event_types: ["PUSH_ARTIFACT"],
      targets: [{ type: "http", address: "http://webhook" }],
    });
  }

  start(
    name: RegistryName,
    { database, blobs }: Pick<Installation, "database" | "blobs"> = this,
  ): void {
    this.#starts += 1;
    const process = this.#world.process(`${name}-${this.#starts}`);
    process.jumpWallClock(this.#clockErrorsMs.get(name) ?? 0);
    const env = { ...process.env, network: this.network(process.env, name) };
    const store = database.connect();
    const deps = plant(this.#parts.without, { store, blobs });
    const registry = createRegistry(env, deps, { ...registryOptions, instance: name });
    const { promise: killed, resolve: onKill } = Promise.withResolvers<null>();
    this.#lives.set(name, { process, store, registry, killed, onKill });
    Promise.race([killed, registry.run(new AbortController().signal)]).catch((error: unknown) =>
      this.#parts.problem(`${name} failed: ${String(error)}`),
    );
  }

  /** Returns a store for a command that runs before a registry does. */
  connect(database: Database): Store {
    return plant(this.#parts.without, { store: database.connect(), blobs: this.blobs }).store;
  }

  async kill(name: RegistryName): Promise<void> {
    const life = this.#lives.get(name);
    this.#lives.delete(name);
    life?.process.kill();
    life?.onKill(null);
    await life?.store.close();
  }

  /** The step outlasts a restart. */
  stepClock(host: RegistryName | "replica", byMs: number): void {
    const errorMs = (this.#clockErrorsMs.get(host) ?? 0) + byMs;
    this.#clockErrorsMs.set(host, errorMs);
    if (host === "replica") this.#replica.machine.setClockError(errorMs);
    else this.#lives.get(host)?.process.jumpWallClock(byMs);
  }

  /** Lets time pass with all processes suspended, which costs no work. */
  async suspend(forMs: number): Promise<void> {
    for (const { process } of [this.database, ...this.#lives.values()]) process.pause(forMs);
    this.#replica.machine.pause(forMs);
    await this.#world.env.clock.sleep(forMs);
  }

  /** With `any`, each request goes to a random registry, as behind a load balancer. */
  client(name: RegistryName | "any" | "replica"): Client<Pick<Route, "name" | "send">> {
    const request: Route["send"] = (method, path, asked) => {
      const pathAndQuery = `/v2/library/${path}`;
      if (name === "replica") return this.#replica.request(method, pathAndQuery, asked);
      return this.#call(name, ({ process: { env }, registry }) =>
        send({ env, target: registry.distribution }, { method, pathAndQuery }, asked),
      );
    };
    return new Client(this.#world.env.clock, { name, send: request }, "app");
  }

  /** Uses HTTP, because only a transfer notices a lost file. Returns null if the response breaks off. */
  download(name: RegistryName, digest: string): Promise<Answer | null> {
    const path = `/v2/library/app/blobs/${digest}`;
    return this.#call(name, ({ registry }) => sendOverHttp(registry, "GET", path)).catch(
      () => null,
    );
  }

  /** Sends a request to the management API until it succeeds. */
  async api(
    method: string,
    path: string,
    json?: object,
    name: RegistryName | "any" = "any",
  ): Promise<Answer> {
    const answer = await withRetries(this.#world.env.clock, `${method} ${path}`, () =>
      this.#call(name, ({ registry }) => sendToApi(registry, method, path, json)),
    );
    assert(answer.status < 300, `${method} ${path} is refused: ${answer.body}`);
    return answer;
  }

  /** Returns the ID of the new object. */
  async create(path: string, json: object): Promise<number> {
    return Number((await this.api("POST", path, json)).header("location")?.split("/").at(-1));
  }

  async hasFinding(check: string): Promise<boolean> {
    const { body } = await this.api("GET", "system/health?refresh=true");
    const { findings } = JSON.parse(String(body)) as { findings: { check: string }[] };
    return findings.some((finding) => finding.check === check);
  }

  async #call(name: RegistryName | "any", body: (life: Life) => Promise<Answer>) {
    const random = this.#world.env.random.int(2) === 0 ? "registry-a" : "registry-b";
    const life = this.#lives.get(name === "any" ? random : name);
    return life === undefined ? null : Promise.race([life.killed, body(life)]);
  }

  /** Each registry is also reached under its name, for requests to the management API. */
  network(env: Env, from: string): HttpClient {
    const network = new Network(this.#world.env, async () => undefined);
    const toReplica = network.client(env, from, [this.#replica]);
    return {
      send: async (request) => {
        const { hostname, pathname, search } = request.url;
        if (hostname === "replica") {
          if (this.isReplicaReachable) return toReplica.send(request);
          throw new IoError("unreachable", "the replica is down");
        }
        if (hostname !== "webhook") {
          const life = this.#lives.get(hostname as RegistryName);
          if (life === undefined) throw new IoError("unreachable", `${hostname} is down`);
          const path = pathname.replace("/api/v2.0/", "") + search;
          return responseOf(await sendToApi(life.registry, request.method, path));
        }
        if (!this.isWebhookReachable) throw new IoError("unreachable", "the target is down");
        for await (const body of request.body?.open() ?? []) this.deliveries.push(String(body));
        return responseOf({ status: 200, header: () => null, body: Buffer.alloc(0) });
      },
      close: () => {},
    };
  }
}

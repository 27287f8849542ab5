// A cluster in simulated time: agents, supernodes, a registry and clients on in-memory connections.
// Waiting takes no real time, and every run is deterministic.

import { createServer, type RequestOptions } from "node:http";
import { duplexPair } from "node:stream";
import type { Clock } from "@sampan/env";
import {
  createSimulatedWorld,
  type SimulatedProcess,
  type SimulatedWorld,
} from "@sampan/env/simulated";
import type { ByteRange, Digest } from "@sampan/oci/model";
import type { UnsentPull } from "@sampan/oci/remote";
import type { StoredBlocks } from "../../blocks/block-lists.ts";
import { createKeys } from "../../exchange/testing/keys.ts";
import { createMemoryFileSource } from "../../files/index.ts";
import { createMemoryPieces, type MemoryPieces } from "../../pieces/index.ts";
import { createMemorySource } from "../../source/index.ts";
import { createMemoryNetwork } from "../../wire/index.ts";
import type { Agent } from "../agent.ts";
import type { ContainerRuntime } from "../preheat/runtime-pulls.ts";
import type { SavedPull } from "../pulls/saved-pulls.ts";
import type { ListRuntime } from "../running/running-reporter.ts";
import type { UpstreamLists } from "../supernodes/upstreams.ts";
import { type Got, get } from "./node.ts";
import { type Cluster, MiB, type Running, runAgent, runSupernode } from "./parts.ts";

export interface VirtualAgent extends Running {
  readonly agent: Agent;
  readonly pieces: MemoryPieces;
  /** Requests a blob of the repository `library/app`. */
  get(digest: Digest, options?: RequestOptions): Promise<Got>;
  /** Requests a manifest of the same repository. */
  manifest(reference: string, options?: RequestOptions): Promise<Got>;
}

export type VirtualSupernode = ReturnType<typeof runSupernode>;

export class VirtualCluster {
  readonly world: SimulatedWorld;
  readonly source = createMemorySource();
  readonly files = createMemoryFileSource();
  readonly network;
  readonly keys = createKeys();
  unsentPulls = new Map<string, readonly UnsentPull[]>();
  readonly storedBlocks = new Map<string, StoredBlocks>();
  readonly fullDisks = new Set<string>();
  readonly dropped = new Map<string, Digest[]>();
  /** The supernode addresses given to agents started from now on. */
  supernodes: readonly string[] = ["supernode:8002"];
  /** The lists that an agent has saved, which agents started from now on load. */
  upstreamLists: UpstreamLists = [];
  /** The container runtime of agents started from now on. */
  runtime: ContainerRuntime | undefined;
  listRuntime: ListRuntime | undefined;
  privateContentOf: Cluster["privateContentOf"];
  publicRecords: Cluster["publicRecords"];
  loadCodec: Cluster["loadCodec"];
  readOwnDelta: NonNullable<Cluster["readOwnDelta"]> = async () => null;
  /** The download limit of agents started from now on, in bytes per second. */
  downloadRate: number | undefined;
  readonly #running = new Set<Running>();
  readonly #latest = new Map<string, SimulatedProcess>();
  readonly #mountKeys = new Map<string, string>();
  readonly #savedPulls = new Map<string, Map<string, SavedPull | null>>();
  #processes = 0;

  constructor(world: SimulatedWorld) {
    this.world = world;
    this.network = createMemoryNetwork(world.env, { latencyMs: 1 });
  }

  /** `others` lists the addresses of the other supernodes. `cache` is a size, or an earlier cache. */
  supernode(
    name = "supernode",
    others: readonly string[] = [],
    protocol?: number,
    cache?: number | MemoryPieces,
  ): VirtualSupernode {
    const store = typeof cache === "number" ? { cacheBytes: cache } : { cache };
    return this.#track(runSupernode(this.#env(name), this, { name, others, protocol, ...store }));
  }

  /** `pieces` is the cache left by an earlier agent. */
  agent(name: string, pieces?: MemoryPieces, bytesMax = 64 * MiB): VirtualAgent {
    const env = this.#env(name);
    const store = pieces?.restart() ?? createMemoryPieces(env, { bytesMax });
    const { downloadRate, supernodes, runtime } = this;
    const save = (lists: UpstreamLists): void => {
      this.upstreamLists = lists;
    };
    const upstreamLists = { loaded: this.upstreamLists, save };
    const mountKey = {
      loaded: this.#mountKeys.get(name) ?? "",
      save: (key: string) => void this.#mountKeys.set(name, key),
    };
    const pulls = this.#savedPulls.getOrInsert(name, new Map());
    const savedPulls = {
      loaded: [...pulls.values()].flatMap((pull) => pull ?? []),
      save: (key: string, pull: SavedPull | null) => void pulls.set(key, pull),
    };
    const running = this.#track(
      runAgent(env, this, {
        name,
        supernodes,
        store,
        upstreamLists,
        mountKey,
        savedPulls,
        runtime,
        listRuntime: this.listRuntime,
        downloadRate,
      }),
    );
    const { agent } = running;
    const request = (path: string, options?: RequestOptions): Promise<Got> => {
      const url = `http://agent/v2/library/app/${path}?ns=registry.example`;
      return get(url, { ...connectTo(agent), ...options });
    };
    return {
      ...running,
      pieces: store,
      get: (digest, options) => request(`blobs/${digest}`, options),
      manifest: (reference, options) => request(`manifests/${reference}`, options),
    };
  }

  /** Limits the speed of each response of the registry. */
  limitSource(bytesPerMs: number, applies: (range: ByteRange) => boolean = () => true): void {
    const { clock } = this.world.env;
    const { read } = this.source;
    async function* slowly(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
      for await (const chunk of chunks)
        yield await clock.sleep(chunk.length / bytesPerMs).then(() => chunk);
    }
    this.source.read = async (wanted, range, signal) => {
      const given = await read(wanted, range, signal);
      return given.ok && applies(range) ? { ...given, value: slowly(given.value) } : given;
    };
  }

  jumpWallClock(name: string, byMs: number): void {
    this.#latest.get(name)?.jumpWallClock(byMs);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#running].map((running) => running.stop()));
  }

  #env(name: string) {
    this.#processes++;
    const process = this.world.process(`${name} ${this.#processes}`);
    this.#latest.set(name, process);
    return process.env;
  }

  #track<Node extends Running>(running: Node): Node {
    const stop = async (): Promise<void> => {
      if (this.#running.delete(tracked)) await running.stop();
    };
    const tracked = { ...running, stop };
    this.#running.add(tracked);
    return tracked;
  }
}

/** Runs the scenario, then stops the cluster. */
export async function play(
  scene: (cluster: VirtualCluster, clock: Clock) => Promise<void>,
): Promise<void> {
  const world = createSimulatedWorld(1);
  const cluster = new VirtualCluster(world);
  await world.drive(
    (async () => {
      await scene(cluster, world.env.clock);
      await cluster.stop();
    })(),
  );
}

/** Returns the options that send a request to the handler over an in-memory connection. */
export function connectTo({ handle }: Pick<Agent, "handle">): RequestOptions {
  return {
    // node:http calls `createConnection` only if no HTTP agent is set.
    agent: undefined,
    createConnection: () => {
      const [near, far] = duplexPair();
      createServer(handle).emit("connection", far);
      return near;
    },
  };
}

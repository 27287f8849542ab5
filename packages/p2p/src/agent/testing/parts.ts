// Supernodes and agents with in-memory links, pieces and registry, in real or simulated time.

import { hash } from "node:crypto";
import type { Env } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { UnsentPull } from "@sampan/oci/remote";
import type { StoredBlocks } from "../../blocks/block-lists.ts";
import { createMesh } from "../../core/index.ts";
import { createExchange } from "../../exchange/index.ts";
import type { createKeys } from "../../exchange/testing/keys.ts";
import type { FileSource } from "../../files/index.ts";
import { createMemoryPieces, type MemoryPieces, type PieceStore } from "../../pieces/index.ts";
import type { LoadCodec } from "../../pieces/whole-blobs.ts";
import type { RuntimeStore } from "../../runtime-store/runtime-store.ts";
import {
  type PrivateContent,
  PublicContent,
  type Source,
  type UnsentPulls,
  type Upstream,
  withLoginVerdicts,
  withPublicContent,
} from "../../source/index.ts";
import { createSupernode, type Supernode } from "../../supernode/index.ts";
import type { MemoryNetwork, MemoryNode, NodeId } from "../../wire/index.ts";
import { type Agent, type AgentDeps, createAgent } from "../agent.ts";
import type { MountKeyStore } from "../mirror/lazy-mounts.ts";
import type { PulledNameStore } from "../mirror/pulled-names.ts";
import type { ContainerRuntime } from "../preheat/runtime-pulls.ts";
import type { ListRuntime } from "../running/running-reporter.ts";
import type { KnownNodeStore } from "../standby/neighbours.ts";
import type { UpstreamListStore } from "../supernodes/upstreams.ts";

export const MiB = 1024 * 1024;

export interface Cluster {
  readonly network: MemoryNetwork;
  readonly keys: ReturnType<typeof createKeys>;
  readonly source: Source;
  readonly evicted?: ReadonlySet<NodeId>;
  /** Without it, there are no deltas. */
  readonly loadCodec?: LoadCodec | undefined;
  readonly readOwnDelta?: Source["readDelta"];
  /** The origin of files. */
  readonly files?: FileSource;
  /** What the nodes have saved for their next start, by name. */
  readonly unsentPulls?: Map<string, readonly UnsentPull[]>;
  /** Returns a node's grants and private records. With it, supernodes answer during an outage too. */
  readonly privateContentOf?: ((env: Env, name: string) => PrivateContent) | undefined;
  /** Each node's lists of blocks by name, which outlast it. */
  readonly storedBlocks?: Map<string, StoredBlocks>;
  /** The nodes that cannot store their blocks. */
  readonly fullDisks?: ReadonlySet<string>;
  /** What each node has dropped from its cache because of a block. */
  readonly dropped?: Map<string, Digest[]>;
  /** Each node's public records by name, which outlast it. With it, supernodes answer in an outage. */
  readonly publicRecords?: Map<string, PublicContent> | undefined;
}

export interface AgentSettings {
  readonly upstreams?: readonly Upstream[];
  readonly supernodes: readonly string[];
  readonly store: PieceStore;
  readonly runtimeStore?: RuntimeStore;
  readonly upstreamLists?: UpstreamListStore;
  readonly knownNodes?: KnownNodeStore;
  readonly mountKey?: MountKeyStore;
  readonly pulledNames?: PulledNameStore | undefined;
  readonly runtime?: ContainerRuntime | undefined;
  readonly savedPulls?: AgentDeps["savedPulls"];
  readonly listRuntime?: ListRuntime | undefined;
  /** In bytes per second. */
  readonly downloadRate?: number | undefined;
}

export interface SupernodeSettings {
  readonly name: string;
  readonly others: readonly string[];
  readonly upstreams?: readonly Upstream[];
  readonly cacheBytes?: number | undefined;
  /** The cache that an earlier supernode has left. */
  readonly cache?: MemoryPieces | undefined;
  /** Defaults to the current protocol version. */
  readonly protocol?: number | undefined;
}

export interface Running {
  /** The address that other nodes dial. */
  readonly address: string;
  stop(): Promise<void>;
}

export function runAgent(
  env: Env,
  cluster: Cluster,
  settings: AgentSettings & { readonly name: string },
): Running & { readonly agent: Agent } {
  const { keys, network, source } = cluster;
  const self = nodeOf(env, "agent", settings.name, `${settings.name}:4005`);
  const dialer = network.dialer(self);
  const agent = createAgent(
    env,
    {
      dialer,
      source,
      ...(cluster.files === undefined ? {} : { origin: cluster.files }),
      store: settings.store,
      loadCodec: cluster.loadCodec,
      privateContent: cluster.privateContentOf?.(env, settings.name),
      publicContent: publicContentOf(env, cluster, settings.name),
      runtimeStore: settings.runtimeStore,
      runtime: settings.runtime,
      savedPulls: settings.savedPulls,
      listRuntime: settings.listRuntime,
      keepSupernodes: () => undefined,
      upstreamLists: settings.upstreamLists,
      knownNodes: settings.knownNodes,
      mountKey: settings.mountKey,
      pulledNames: settings.pulledNames,
      unsentPulls: unsentPullsOf(cluster, settings.name),
      ...blockDepsOf(cluster, settings.name),
      exchange: (owner) => {
        const mesh = createMesh({ seed: 1, superSeeds: false, sendingMax: 8, neighboursAim: 24 });
        const { verifier } = keys;
        const deps = { ...owner, node: self.node, mesh, dialer, verifier, signer: null };
        return createExchange(env, deps, {
          zone: "",
          uploadRate: null,
          downloadRate: settings.downloadRate ?? null,
        });
      },
    },
    {
      supernodes: settings.supernodes,
      upstreams: settings.upstreams ?? [],
      registryDefault: "docker.io",
      version: "1.2.3",
    },
  );
  return { agent, ...run(network, self, agent) };
}

/** Runs a real supernode in front of the cluster's source. */
export function runSupernode(
  env: Env,
  cluster: Cluster,
  { name, others, upstreams = [], protocol, cache, cacheBytes = 256 * MiB }: SupernodeSettings,
): Running & { readonly supernode: Supernode; readonly pieces: MemoryPieces } {
  const self = { ...nodeOf(env, "supernode", name, `${name}:8002`), ...(protocol && { protocol }) };
  const privateContent = cluster.privateContentOf?.(env, name);
  const pieces = cache ?? createMemoryPieces(env, { bytesMax: cacheBytes });
  const supernode = createSupernode(
    env,
    {
      node: self.node,
      ...cluster.keys,
      evicted: () => cluster.evicted ?? [],
      ...sourceOf(env, cluster, name, privateContent),
      privateContent,
      unsentPulls: unsentPullsOf(cluster, name),
      ...blockDepsOf(cluster, name),
      ...(cluster.files === undefined ? {} : { files: cluster.files }),
      dialer: cluster.network.dialer(self),
      loadCodec: cluster.loadCodec,
      readOwnDelta: async (...args) => (await cluster.readOwnDelta?.(...args)) ?? null,
      pieces,
    },
    { zone: "", uploadRate: null, supernodes: others, upstreams },
  );
  return { supernode, pieces, ...run(cluster.network, self, supernode) };
}

function publicContentOf({ clock }: Env, { publicRecords }: Cluster, name: string): PublicContent {
  const options = { maxAgeMs: 3_600_000, tagMaxAgeMs: null };
  const content = publicRecords?.get(name) ?? new PublicContent(clock, null, options);
  publicRecords?.set(name, content);
  return content;
}

function sourceOf(
  env: Env,
  cluster: Cluster,
  name: string,
  privateContent?: PrivateContent,
): { source: Source; publicContent?: PublicContent } {
  const { publicRecords, source } = cluster;
  if (privateContent === undefined && publicRecords === undefined) return { source };
  const direct = privateContent
    ? withLoginVerdicts(env.clock, source, privateContent.grants)
    : source;
  const publicContent = publicContentOf(env, cluster, name);
  return { source: withPublicContent(direct, publicContent, privateContent), publicContent };
}

function unsentPullsOf({ unsentPulls }: Cluster, name: string): UnsentPulls {
  return {
    loaded: unsentPulls?.get(name) ?? [],
    save: async (pulls) => void unsentPulls?.set(name, pulls),
  };
}

function blockDepsOf(
  { dropped, fullDisks, storedBlocks }: Cluster,
  name: string,
): Pick<AgentDeps, "blockStore" | "removeCached"> {
  return {
    blockStore: {
      loaded: storedBlocks?.get(name) ?? { lists: [], undropped: [] },
      async save(state) {
        if (fullDisks?.has(name)) return false;
        storedBlocks?.set(name, state);
        return true;
      },
    },
    removeCached: async (digests) => void dropped?.getOrInsert(name, []).push(...digests),
  };
}

function run(
  network: MemoryNetwork,
  self: MemoryNode,
  node: Pick<Agent, "accept" | "run">,
): Running {
  const server = network.listen(self, (link) => node.accept(link));
  const stopping = new AbortController();
  const running = node.run(stopping.signal);
  return {
    address: self.address,
    async stop() {
      stopping.abort();
      await running;
      await server.close();
    },
  };
}

function nodeOf(env: Env, role: MemoryNode["role"], name: string, address: string): MemoryNode {
  const node = hash("sha256", name, "hex").slice(0, 32) as NodeId;
  return { node, role, name, address, zone: "", now: () => env.clock.now() };
}

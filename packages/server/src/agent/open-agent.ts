// Assembles an agent: its identity, its piece cache and the port that serves pieces to other nodes.

import { hostname } from "node:os";
import { dirname } from "node:path";
import { type Env, errorMessage, IoError } from "@sampan/env";
import {
  type Agent,
  type BlockStore,
  createAgent,
  type KnownNodeStore,
  type ListRuntime,
  type MountKeyStore,
  openPulledNames,
  openSavedPulls,
  RuntimeStore,
  type UpstreamListStore,
} from "@sampan/p2p/agent";
import { createMesh } from "@sampan/p2p/core";
import { createExchange, hasDataStreams } from "@sampan/p2p/exchange";
import type { ClusterMember } from "@sampan/p2p/identity";
import type { PieceStore } from "@sampan/p2p/pieces";
import { createOriginLimit, createRegistrySource } from "@sampan/p2p/source";
import { createDialer, createLinkServer, type Introduction, optionsOf } from "@sampan/p2p/wire";
import { type NodeCache, openNodeCache } from "../cache/node-cache.ts";
import type { Closers } from "../closers.ts";
import type { AgentConfig } from "../config/agent-config.ts";
import { formatAddress } from "../config/config.ts";
import { createLazyOrigin } from "../lazy-origin.ts";
import { defaultCacheBytes } from "./cache-size.ts";
import { createRouteProbes, type RouteProbes } from "./route-probes.ts";
import { openSavedState } from "./saved-state.ts";

export interface RunningAgent {
  readonly agent: Agent;
  readonly member: ClusterMember;
  readonly store: PieceStore;
  readonly runtimeStore: RuntimeStore | undefined;
  readonly cache: NodeCache;
  readonly probes: RouteProbes;
  /** Where other nodes fetch pieces. */
  readonly piecesListen: string;
}

export interface AgentDeps {
  readonly config: AgentConfig;
  readonly version: string;
  readonly member: ClusterMember;
  /** The `host:port` of each supernode. */
  readonly supernodes: readonly string[];
  /** Saves a changed list of supernodes. Null if the list is fixed. */
  readonly keepSupernodes: ((addresses: readonly string[]) => void) | null;
  readonly upstreamLists?: UpstreamListStore;
  readonly knownNodes?: KnownNodeStore;
  readonly mountKey?: MountKeyStore;
  readonly listRuntime?: ListRuntime | undefined;
  readonly blockStore?: BlockStore;
  /** The piece cache's directory, created if it is missing. */
  readonly directory: string;
  readonly isTemporary: boolean;
}

/**
 * A registry request fails after this long without data. The runtime then contacts the registry
 * itself.
 */
const sourceStallMs = 10_000;
/** A server may build or fetch a file before it responds. */
const fileResponseMs = 240_000;
/** Enough for two reads of each of a hundred layers, so that none of them delays a new pull. */
const sourceConnectionsMax = 256;
/** The limit on pieces in flight to all neighbours together. */
const sendingMax = 16;
const neighboursAim = 24;

/**
 * Registers its resources with `closers`. Throws an IoError if it cannot listen or open the cache.
 */
export async function openAgent(
  env: Env,
  parts: AgentDeps,
  closers: Closers,
): Promise<RunningAgent> {
  const { config, directory, member } = parts;
  const bytesMax = config.cache ?? (await defaultCacheBytes(env.clock, dirname(directory)));
  const cache = await openNodeCache(env, { config, directory, bytesMax }, closers);
  const { pieces, publicContent } = cache;
  const pulledNames = await openPulledNames(env.log, directory);
  closers.add("registries of pulled names", () => pulledNames.flush());
  const savedPulls = parts.isTemporary
    ? undefined
    : await openSavedPulls(env.log, dirname(directory));
  closers.add("finished pulls", async () => await savedPulls?.flush());
  const runtimeStore =
    config.contentStore === null
      ? undefined
      : new RuntimeStore(env, pieces, { directory: config.contentStore });
  if (runtimeStore) closers.add("content store", () => runtimeStore.close());
  const store = runtimeStore ?? pieces;
  const originLimit = createOriginLimit(env.clock, config.originLimit);
  const source = createRegistrySource(env, {
    node: member.identity().node,
    registries: null,
    upstreams: config.upstreams,
    plainHttp: config.plainHttp,
    certsDir: config.certsDir,
    stallMs: sourceStallMs,
    connectionsMax: sourceConnectionsMax,
  });
  closers.add("connections to registries", async () => source.close());
  const origin = createLazyOrigin(env, {
    hosts: null,
    certsDir: config.certsDir,
    stallMs: sourceStallMs,
    responseMs: fileResponseMs,
    connectionsMax: sourceConnectionsMax,
  });
  closers.add("connections to the sources of files", () => origin.close());

  let address = "";
  const identity = () => member.identity();
  const zone = config.zone ?? "";
  const options = optionsOf({ ...config, hasDataStreams: hasDataStreams(env.log) });
  const { isTemporary } = parts;
  const introduction = (): Introduction => ({
    name: hostname(),
    address,
    zone,
    options,
    isTemporary,
  });
  const tls = createDialer(env, identity, introduction);
  const dialer = member.followKeys?.(tls) ?? tls;
  const { node, verifier } = identity();
  const socket = runtimeSocketOf(config);
  const runtime = socket ? (await import("./cri.ts")).createImageService(socket) : undefined;
  const agent = createAgent(
    env,
    {
      dialer,
      store,
      runtimeStore,
      source: originLimit.registries(source),
      publicContent,
      privateContent: cache.privateContent,
      runtime,
      listRuntime: parts.listRuntime,
      pulledNames,
      savedPulls,
      unsentPulls: cache.unsentPulls,
      removeCached: cache.removeCached,
      loadCodec: cache.loadCodec,
      origin: originLimit.files(origin),
      keepSupernodes: parts.keepSupernodes,
      upstreamLists: parts.upstreamLists,
      knownNodes: parts.knownNodes,
      mountKey: parts.mountKey,
      blockStore: parts.blockStore,
      exchange: (owner) => {
        const seed = env.random.int(2 ** 32);
        const measuresLinks = options.includes("data-streams") && config.downloadLimit === null;
        const mesh = createMesh({
          seed,
          superSeeds: false,
          sendingMax,
          neighboursAim,
          measuresLinks,
          uploadRate: config.uploadLimit,
        });
        const deps = { ...owner, node, mesh, dialer, verifier, signer: null };
        const { downloadLimit, uploadLimit } = config;
        return createExchange(env, deps, {
          zone,
          uploadRate: uploadLimit,
          downloadRate: downloadLimit,
        });
      },
    },
    {
      version: parts.version,
      supernodes: parts.supernodes,
      registryDefault: config.defaultRegistry,
      uploadRate: config.uploadLimit,
      upstreams: config.upstreams,
    },
  );
  const server = await listenForPeers(env, { agent, config, identity, introduction });
  closers.add("pieces port", () => server.close());
  address = config.piecesAddress === null ? server.address : formatAddress(config.piecesAddress);
  const probes = createRouteProbes(env.clock);
  return {
    agent,
    member,
    store: pieces,
    runtimeStore,
    cache,
    probes,
    piecesListen: server.address,
  };
}

/** Returns undefined if the agent has no runtime's socket. */
export async function openRuntimeListing(
  env: Env,
  config: AgentConfig,
  dataDirectory: string,
  closers: Closers,
): Promise<ListRuntime | undefined> {
  const socket = runtimeSocketOf(config);
  if (!socket) return undefined;
  const { knownContainersFile } = await import("./running/known-containers.ts");
  const { createRuntimeListing } = await import("./running/runtime-listing.ts");
  const saved = await openSavedState(env, dataDirectory, knownContainersFile, closers);
  return createRuntimeListing(env.clock, socket, saved);
}

function runtimeSocketOf({ runtimeSocket }: AgentConfig): string | undefined {
  return runtimeSocket?.replace(/^unix:\/\//, "");
}

interface PeersPort {
  readonly agent: Agent;
  readonly config: AgentConfig;
  readonly identity: () => ReturnType<ClusterMember["identity"]>;
  readonly introduction: () => Introduction;
}

async function listenForPeers(env: Env, { agent, config, identity, introduction }: PeersPort) {
  const { accept: onLink, acceptStream: onStream } = agent;
  const listen = formatAddress(config.piecesListen);
  try {
    return await createLinkServer(env, { identity, introduction, onLink, onStream }, { listen });
  } catch (error) {
    const what = `${errorMessage(error)}; choose another with --pieces-listen`;
    throw new IoError("listen", what, error);
  }
}

// Assembles a supernode, standalone or in the registry's process: its keys, cache and port.

import { hostname } from "node:os";
import { assert, type Env, errorMessage, IoError } from "@sampan/env";
import { createChunkRelease } from "@sampan/env/chunk-release";
import { parseAddress } from "@sampan/env/parse";
import { hasDataStreams } from "@sampan/p2p/exchange";
import {
  authorityExpiresMs,
  ClusterSync,
  isNodeId,
  openCluster,
  openExistingCluster,
  openIssuerId,
} from "@sampan/p2p/identity";
import type { PieceStore } from "@sampan/p2p/pieces";
import {
  createOriginLimit,
  createRegistrySource,
  type LoginGrants,
  type Source,
  sourceThreadsMax,
  withLoginVerdicts,
  withPublicContent,
} from "@sampan/p2p/source";
import { createSupernode, openAgentPulls, openStartFiles } from "@sampan/p2p/supernode";
import {
  createDialer,
  createLinkServer,
  type Introduction,
  isFileId,
  type Link,
  optionsOf,
} from "@sampan/p2p/wire";
import { openSavedState } from "../agent/saved-state.ts";
import { blocksFile } from "../cache/blocks-file.ts";
import { openNodeCache } from "../cache/node-cache.ts";
import type { Closers } from "../closers.ts";
import { type Address, type Config, formatAddress } from "../config/config.ts";
import type { DataDirectory } from "../data-directory/data-directory.ts";
import { createSwarmHistory } from "../history/swarm-history.ts";
import { createLazyOrigin } from "../lazy-origin.ts";
import { openJobPorts } from "../preheat/job-ports.ts";
import { advertisedAddress } from "./addresses.ts";
import { saveAdvertisedAddress } from "./advertised-address.ts";
import { readInheritedSources } from "./inherited-sources.ts";
import { migrateSwarm } from "./migrations.ts";
import { reportOf } from "./p2p-source.ts";
import { createRollOutSource } from "./roll-out-source.ts";
import type { RunningSupernode } from "./running-supernode.ts";
import { createSourceGuard, withRefusalsExplained } from "./source-guard.ts";

export interface SupernodeDeps {
  readonly directory: Pick<DataDirectory, "path" | "cluster" | "pieces">;
  readonly config: Config;
  readonly version: string;
  readonly listen: Address;
  /** Wraps the source and the cache to serve the local registry's blobs. Null if standalone. */
  readonly compose: ((outside: SupernodeStores, grants: LoginGrants) => SupernodeStores) | null;
  /** Called when an agent connects. */
  readonly onAgent?: () => void;
}

export interface SupernodeStores {
  readonly source: Source;
  readonly pieces: PieceStore;
  readonly readOwnDelta?: Source["readDelta"];
}

/** A source that does not respond at all fails after this long. One that is only slow gets longer. */
const sourceStallMs = 15_000;
/** Far above the limit on long reads, so that they never delay a manifest or an authorization. */
const sourceConnectionsMax = 256;

/**
 * Registers its resources with `closers`. Throws an IoError if it cannot listen or open the keys or
 * cache.
 */
export async function openSupernode(
  env: Env,
  parts: SupernodeDeps,
  closers: Closers,
): Promise<RunningSupernode> {
  const { compose, config, directory } = parts;
  const cluster = await openKeys(env, parts);
  await migrateSwarm(env, parts);
  const guard = await openGuard(env, parts);
  const cacheOptions = { config, directory: directory.pieces, bytesMax: config.supernodeCache };
  const cache = await openNodeCache(env, cacheOptions, closers);
  const { followRemovals, pieces, privateContent, publicContent, unsentPulls } = cache;
  const startFiles = await openStartFiles(env.log, directory.pieces);
  closers.add("recorded starts", () => startFiles.flush());
  const agentPulls = await openAgentPulls(env.log, directory.pieces);
  closers.add("last pulls of agents", () => agentPulls.flush());
  const originLimit = createOriginLimit(env.clock, config.originLimit);
  const threadsMax = sourceThreadsMax(env, config.originLimit);
  const registries = createRegistrySource(env, {
    registries: config.sources,
    mayReach: guard.mayReachRegistry,
    upstreams: config.upstreams,
    plainHttp: config.plainHttp,
    certsDir: config.certsDir,
    stallMs: sourceStallMs,
    isPatient: true,
    connectionsMax: sourceConnectionsMax,
    threadsMax,
  });
  closers.add("connections to registries", async () => registries.close());
  const files = createLazyOrigin(env, {
    hasOlderCache: pieces.list().some(({ digest }) => isFileId(digest)),
    hosts: config.sources,
    mayReach: guard.mayReachFile,
    certsDir: config.certsDir,
    stallMs: sourceStallMs,
    isPatient: true,
    connectionsMax: sourceConnectionsMax,
    threadsMax,
  });
  closers.add("connections to the sources of files", () => files.close());

  let address = "";
  const identity = () => cluster.identity();
  const options = optionsOf({ ...config, hasDataStreams: hasDataStreams(env.log) });
  const introduction = (): Introduction => ({ name: hostname(), address, zone: "", options });
  const { signer, verifier } = cluster;
  const { grants } = privateContent;
  const direct = withLoginVerdicts(env.clock, originLimit.registries(registries), grants);
  const source = withPublicContent(direct, publicContent, privateContent);
  const outside = { source, pieces };
  const supernode = createSupernode(
    env,
    {
      node: identity().node,
      signer,
      verifier,
      unsentPulls,
      startFiles,
      agentPulls,
      blockStore: await openSavedState(env, directory.path, blocksFile, closers),
      removeCached: cache.removeCached,
      loadCodec: cache.loadCodec,
      evicted: () => cluster.evicted ?? [],
      privateContent,
      publicContent,
      origin: { ...createChunkRelease(), isThrottled: originLimit.isThrottled },
      files: originLimit.files(withRefusalsExplained(files)),
      dialer: createDialer(env, identity, introduction),
      ...(compose === null ? outside : compose(outside, grants)),
    },
    {
      name: hostname(),
      zone: "",
      uploadRate: null,
      supernodes: config.supernodes.map(formatAddress),
      upstreams: config.upstreams,
    },
  );
  const review = (): void => server.review();
  const supernodes = () => supernode.others?.() ?? [];
  const keys = new ClusterSync(env, { cluster, introduction, supernodes, review });
  const onLink = (link: Link): void => {
    keys.accept(link);
    supernode.accept(link);
    if (link.role !== "supernode") parts.onAgent?.();
  };
  const server = await createLinkServer(
    env,
    { identity, introduction, onLink, onStream: supernode.acceptStream, registrar: cluster },
    { listen: formatAddress(parts.listen) },
  ).catch((error: unknown) => {
    const what = `${errorMessage(error)}; choose another with --supernode-listen`;
    throw new IoError("listen", what, error);
  });
  closers.add("supernode port", () => server.close());
  const bound = parseAddress(server.address);
  assert(bound.ok, `the supernode listens on an invalid address: ${server.address}`);
  address = advertisedAddress(config, { ...parts.listen, port: bound.value.port });
  await saveAdvertisedAddress(directory.path, address);
  const history = createSwarmHistory(env, directory.path, () => supernode.totals());
  const running: RunningSupernode = {
    history,
    address,
    listen: server.address,
    version: parts.version,
    keys,
    caExpiresMs: () => authorityExpiresMs(identity()),
    isEvicted: (node) => isNodeId(node) && cluster.refusal(node) !== null,
    createToken: (lifeMs) => cluster.createToken(lifeMs),
    status: () => supernode.status(),
    requiresLogin: (registry) => supernode.requiresLogin?.(registry) === true,
    nodes: () => supernode.nodes(),
    activity: () => supernode.activity(),
    rollOuts: supernode.rollOuts,
    running: supernode.running,
    unlistedSources: guard.unlisted,
    preheat: supernode.preheat,
    run: async (signal) => {
      const evictions = cluster.followEvictions(review, signal);
      await Promise.all([
        supernode.run(signal),
        keys.run(signal),
        history.run(signal),
        evictions,
        followRemovals(supernode, signal),
      ]);
    },
  };
  const jobs = { history, config, dataDirectory: directory.path, preheater: supernode.preheat };
  const members = { supernode: running, evicted: () => [...(cluster.evicted ?? [])] };
  const rollOuts = createRollOutSource(() => running);
  const jobPort = await openJobPorts(
    env,
    { ...jobs, blocks: supernode.blocks, keys, members, rollOuts, report: () => reportOf(running) },
    closers,
  );
  return { ...running, jobPort };
}

async function openGuard(env: Env, { config, directory, listen }: SupernodeDeps) {
  const inherited = (await readInheritedSources(directory.cluster)) ?? [];
  return createSourceGuard(env, { config, inherited, listen });
}

async function openKeys(env: Env, { config, directory }: SupernodeDeps) {
  const issuerId = await openIssuerId(env, directory.path);
  return config.clusterKeys === null
    ? await openCluster(env, directory.cluster, issuerId)
    : await openExistingCluster(env, config.clusterKeys, directory.cluster, issuerId);
}

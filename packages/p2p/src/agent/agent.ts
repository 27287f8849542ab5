// Composition root of the agent: a registry mirror for the node's container runtimes that downloads
// blobs from the swarm.

import type { Env, Timer } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { BlockStore } from "../blocks/block-lists.ts";
import type { RemoveCached } from "../blocks/blocked-content.ts";
import type {
  Exchange,
  ExchangeDeps,
  Membership,
  PieceOrigin,
  TrackerMessage,
} from "../exchange/exchange.ts";
import type { FileSource } from "../files/file-source.ts";
import type { PieceStore } from "../pieces/piece-store.ts";
import type { LoadCodec } from "../pieces/whole-blobs.ts";
import { PreheatWorker } from "../preheat/worker.ts";
import type { RuntimeStore } from "../runtime-store/runtime-store.ts";
import { Sharing } from "../runtime-store/sharing.ts";
import { countingBlobs } from "../source/counted-reads.ts";
import { withLoginVerdicts } from "../source/login-verdicts.ts";
import { withProofs } from "../source/outage.ts";
import { PrivateContent } from "../source/private-content.ts";
import { PublicContent } from "../source/public-content.ts";
import type { UnsentPulls } from "../source/pull-reports.ts";
import type { Upstream } from "../source/registry-location.ts";
import type { Source } from "../source/source.ts";
import type { NodeCondition } from "../wire/condition-messages.ts";
import type { Dialer, Link } from "../wire/link.ts";
import { createAccess } from "./access/access.ts";
import { withImageTickets } from "./access/image-tickets.ts";
import { OfflineLogins } from "./access/offline-logins.ts";
import { PublicReports } from "./access/public-reports.ts";
import { withSharedLayers } from "./access/shared-layers.ts";
import { TagReports } from "./access/tag-reports.ts";
import { guardTokens } from "./access/token-routes.ts";
import { Deltas } from "./deltas/deltas.ts";
import { assemble } from "./downloads/assembly.ts";
import type { Download } from "./downloads/download.ts";
import { Downloads } from "./downloads/downloads.ts";
import { HeldReads } from "./downloads/held-reads.ts";
import { createSegments } from "./downloads/segments.ts";
import { runUpkeep } from "./downloads/upkeep.ts";
import { createFileAccess } from "./files/file-access.ts";
import { createFileRoute } from "./files/file-route.ts";
import type { SwarmFiles } from "./files/files.ts";
import { createFileSources } from "./files/sources.ts";
import type { MountKeyStore } from "./mirror/lazy-mounts.ts";
import { createManifests } from "./mirror/manifests.ts";
import { createMirror, type HttpHandler } from "./mirror/mirror.ts";
import { type PulledNameStore, PulledNames } from "./mirror/pulled-names.ts";
import { createAgentLoader } from "./preheat/loader.ts";
import { type ContainerRuntime, RuntimePulls } from "./preheat/runtime-pulls.ts";
import { withPullReports } from "./pulls/preheats.ts";
import { Pulls, type PullsDeps } from "./pulls/pulls.ts";
import { PassedBytes } from "./ranges/passed-bytes.ts";
import { type ListRuntime, RunningReporter } from "./running/running-reporter.ts";
import type { KnownNodeStore } from "./standby/neighbours.ts";
import { Standby } from "./standby/standby.ts";
import { RemoteStarts } from "./starts/remote-starts.ts";
import { Starts } from "./starts/starts.ts";
import { BlockFollower } from "./supernodes/block-follower.ts";
import { type ConditionDeps, ConditionReporter } from "./supernodes/condition.ts";
import type { SupernodeConnection } from "./supernodes/connection.ts";
import { createSupernodes } from "./supernodes/supernodes.ts";
import type { UpstreamListStore } from "./supernodes/upstreams.ts";

export interface Agent {
  /** The request handler for the mirror's HTTP server. */
  readonly handle: HttpHandler;
  /** Reads files through the swarm, or from their origin if the swarm cannot supply them. */
  readonly files: SwarmFiles;
  /** Like `files`, with back-to-source disabled. */
  readonly filesFromSwarm: SwarmFiles;
  /** Accepts an inbound link from a peer. */
  accept(link: Link): void;
  readonly acceptStream?: Exchange["attachStream"];
  /** Runs until the signal aborts, then stores the pieces received and closes every link. */
  run(signal: AbortSignal): Promise<void>;
  readonly supernodes: readonly SupernodeConnection[];
  /** Returns how long the supernode on this link keeps grants, or null if it keeps none. */
  loginMaxAgeOf(link: Link): number | null;
  downloads(): Iterable<Download>;
  /** Stops sharing a cached item that is to be removed. Returns false if a client is reading it. */
  release(digest: Digest): boolean;
  /** Returns the bytes received since startup, by origin, including those that were passed through. */
  received(): Readonly<Record<PieceOrigin, number>>;
  condition(): NodeCondition;
}

/** The callbacks that the agent provides to its exchange. */
export type ExchangeOwner = Pick<ExchangeDeps, "others" | "word" | "readSource">;

export interface AgentDeps {
  readonly exchange: (owner: ExchangeOwner) => Exchange;
  readonly dialer: Dialer;
  readonly store: PieceStore;
  /** The same as `store`, if that borrows the container runtime's layers. */
  readonly runtimeStore?: RuntimeStore | undefined;
  /** Direct access to upstream registries, used if no supernode responds. */
  readonly source: Source;
  /** Direct access to the origins of files. Without it, files come only from the swarm. */
  readonly origin?: FileSource;
  /** What to serve while a registry is down. The default keeps an hour's records in memory. */
  readonly publicContent?: PublicContent;
  /** The same for private images. By default, none is served. */
  readonly privateContent?: PrivateContent | undefined;
  /** Saves the supernode addresses for the next start. Null if the list is fixed. */
  readonly keepSupernodes: ((addresses: readonly string[]) => void) | null;
  /** Stores the `upstreams` of the supernodes for the next start. */
  readonly upstreamLists?: UpstreamListStore | undefined;
  /** Keeps the neighbours and the evicted nodes for the next start. */
  readonly knownNodes?: KnownNodeStore | undefined;
  /** Keeps the unsent reports of pulls for the next start. */
  readonly unsentPulls?: UnsentPulls | undefined;
  /** Keeps the registries of pulled names for the next start. */
  readonly pulledNames?: PulledNameStore | undefined;
  /** Keeps the finished pulls for the next start. */
  readonly savedPulls?: PullsDeps["savedPulls"];
  readonly mountKey?: MountKeyStore | undefined;
  /** Keeps the lists of blocked images for the next start. */
  readonly blockStore?: BlockStore | undefined;
  readonly removeCached?: RemoveCached | undefined;
  /** Without it, every layer is downloaded whole. */
  readonly loadCodec?: LoadCodec | undefined;
  /** Without it, a preheat fills only the cache. */
  readonly runtime?: ContainerRuntime | undefined;
  /** Without it, the agent does not report what runs on its node. */
  readonly listRuntime?: ListRuntime | undefined;
}

export interface AgentOptions {
  /** The version of Sampan, which the agent reports to its supernodes. */
  readonly version?: string;
  /** Known supernodes as `host:port`. If empty, every blob comes from its registry. */
  readonly supernodes: readonly string[];
  /** The registry for requests that do not name one. */
  readonly registryDefault: string;
  /** Limits the supernodes' reads of this node's layers, in bytes per second. */
  readonly uploadRate?: number | null;
  /** The registries that `source` reads from other hosts. */
  readonly upstreams?: readonly Upstream[];
}

/** How long downloads wait for a supernode to restart before they go back to source. */
const supernodeGraceMs = 1_000;

export function createAgent(env: Env, deps: AgentDeps, options: AgentOptions): Agent {
  const { dialer, loadCodec, mountKey, store } = deps;
  const supernodes = createSupernodes(
    env,
    {
      dialer,
      saveAddresses: deps.keepSupernodes,
      upstreamLists: deps.upstreamLists,
      attach: (link) => exchange.attach(link),
      changed: () => follow(),
    },
    { addresses: options.supernodes },
  );
  const hasSupernode = (): boolean => supernodes.reachable;
  const hasFileSupernode = (): boolean => supernodes.reachable || supernodes.mayRecover;
  const exchange = deps.exchange({
    others: (link, message) => {
      if (message.type === "who-has" && link.role === "supernode") return sharing?.announce();
      if (standby.take(link, message) || blocks.take(link, message)) return;
      const parts = [heldReads, remoteStarts, preheat, supernodes, logins, reports, tags, pulls];
      if (!parts.some((part) => part.take(link, message)))
        link.close(`agents do not accept ${message.type} messages`);
    },
    word: (membership, link, word) => {
      // Ignore peers: they could make this node read from registries or dial any address.
      if (link.role !== "supernode") return;
      supernodes.hear(link);
      downloads.handleMessage(membership.held.digest, word);
      handleTrackerMessage(membership, word);
    },
    readSource: (membership, pieces, signal) => standby.readSource(membership, pieces, signal),
  });
  const records = recordsOf(env, deps);
  const ending = new AbortController();
  const logins = new OfflineLogins(env, { ...records, supernodes }, ending.signal);
  const direct = withLoginVerdicts(env.clock, deps.source, records.privateContent.grants);
  const byImage = withImageTickets(env, supernodes, ending.signal);
  const routes = logins.around(
    guardTokens(env, { supernodes: byImage, source: direct }, options.upstreams ?? []),
  );
  const links = (): Link[] => supernodes.connections.flatMap(({ link }) => link ?? []);
  const reports = new PublicReports(env.clock, records.publicContent, supernodes);
  const tags = new TagReports(env.clock, { ...records, supernodes });
  const later = { downloads: () => downloads, overdueMs: () => manifests.overdueMs() };
  const observed = { ...deps, ...later, links, source: routes.source };
  const { condition, counted, pulls, running } = createReporters(env, observed, options.version);
  const source = condition.counting(withProofs(counted, records));
  const downloads: Downloads = new Downloads(env, {
    exchange,
    store,
    source,
    hasSupernode,
    hasFileSupernode,
    staysWithNeighbours: (download) => standby.keeps(download),
    assemble: (download, signal) => void assemble(env, { downloads, segments }, download, signal),
  });
  const standby: Standby = new Standby(env, { ...deps, downloads, exchange, supernodes, source });
  const manifests = createManifests(env, { ...deps, ...routes, ...records, tags }, ending.signal);
  const { probe } = manifests;
  const blocks = new BlockFollower(env, { ...deps, ...records, pieces: store, links });
  const access = createAccess(env, { ...routes, ...records, blocks, downloads, probe, store });
  const fileAccess = createFileAccess(env, supernodes, exchange.downloadLimit);
  const deltaDeps = { ...records, access, downloads, exchange, pulls, store, supernodes };
  const deltas = loadCodec && new Deltas(env, { ...deltaDeps, loadCodec });
  const unblocked = blocks.guarding(manifests);
  const watched = deltas?.watching(unblocked) ?? unblocked;
  const readDeps = { access, deltas, downloads, hasSupernode };
  const segments = createSegments(env, { ...readDeps, fileAccess, store, supernodes });
  const runtimePulls = new RuntimePulls(env, deps.runtime ?? null);
  const served = withSharedLayers(
    env,
    { ...readDeps, ...records, manifests: watched, store },
    ending.signal,
  );
  const remoteStarts = new RemoteStarts(env, supernodes);
  const starts = new Starts(env, { ...readDeps, remote: remoteStarts, store }, ending.signal);
  const passed = new PassedBytes(env.clock, source, supernodes);
  const fileDeps = { ...deps, ...readDeps, fileAccess, hasFileSupernode, segments };
  const sources = createFileSources(env, { ...fileDeps, manifests: watched, source: passed });
  const mirrorDeps = { ...readDeps, manifests: served, segments, store, runtimePulls, routes };
  const asksForLogins = records.privateContent.grants.maxAgeMs !== null;
  const pulledNames = new PulledNames(env, deps.pulledNames);
  const mirror = createMirror(
    env,
    { ...mirrorDeps, source: passed, pulledNames, pulls, records, starts, mountKey },
    { ...options, asksForLogins, supernodesReadFrom: supernodes.allReadFrom },
  );
  const loaderDeps = { ...readDeps, fileAccess, manifests: watched, runtimePulls, remoteStarts };
  const loader = withPullReports(createAgentLoader(env, loaderDeps), pulls);
  const preheat = new PreheatWorker(env, loader);
  const offer = (digest: Digest): Promise<void> => downloads.offer(digest);
  const heldReads = new HeldReads(env, { store, offer, standby }, options.uploadRate ?? null);
  const sharing = createSharing(env, { ...deps, downloads, exchange, links });

  let grace: Timer | null = null;
  const follow = (): void => {
    for (const part of [sharing, condition, blocks, reports, tags, running, pulls])
      part?.announce();
    grace?.cancel();
    if (hasSupernode()) downloads.setHasSupernode(true);
    else grace = env.clock.timer(supernodeGraceMs, () => downloads.setHasSupernode(false));
  };

  return {
    handle: createFileRoute(env, sources, mirror),
    ...sources,
    acceptStream: exchange.attachStream,
    accept: (link) => exchange.attach(link),
    async run(signal) {
      await Promise.all([
        exchange.run(signal),
        supernodes.run(signal),
        sharing?.run(signal),
        condition.run(signal),
        running?.run(signal),
        reports.run(signal),
        tags.run(signal),
        blocks.lists.run(signal),
        runUpkeep(env, { ...readDeps, store, segments, supernodes, standby }, signal),
        standby.run(signal),
      ]);
      grace?.cancel();
      pulls.stop();
      ending.abort();
    },
    get supernodes() {
      return supernodes.connections;
    },
    loginMaxAgeOf: (link) => logins.maxAgeOf(link),
    downloads: () => downloads,
    release: (digest) => downloads.release(digest),
    received: () => passed.addedTo(downloads.received()),
    condition: () => condition.current(),
  };
}

interface SharingParts extends Pick<AgentDeps, "runtimeStore"> {
  readonly downloads: Downloads;
  readonly exchange: Exchange;
  readonly links: () => Link[];
}

/** Returns undefined unless the agent borrows the container runtime's layers. */
function createSharing(env: Env, parts: SharingParts): Sharing | undefined {
  const { downloads, exchange, links, runtimeStore: store } = parts;
  if (store === undefined) return undefined;
  return new Sharing(env, {
    store,
    isTracker: (link, digest) => exchange.isTracker?.(link, digest) ?? true,
    links,
    release: (digest) => downloads.release(digest),
  });
}

interface Observed
  extends Omit<ConditionDeps, "swarmBytes">,
    Pick<AgentDeps, "listRuntime" | "savedPulls"> {
  readonly store: PieceStore;
  readonly downloads: () => Downloads;
  readonly source: Source;
}

/** Creates what reports this node's condition, pulls and containers. Reads of `counted` count as pulls. */
function createReporters(
  env: Env,
  observed: Observed,
  version: string | undefined,
): {
  condition: ConditionReporter;
  counted: Source;
  pulls: Pulls;
  running: RunningReporter | undefined;
} {
  const { clock } = env;
  const { downloads, links, listRuntime: list, source } = observed;
  const swarmBytes = (): number => downloads().received().peer + downloads().received().supernode;
  const condition = new ConditionReporter(clock, { ...observed, swarmBytes }, version);
  const pulls = new Pulls(clock, { ...observed, findDownload: (id) => downloads().find(id) });
  const counted = countingBlobs(source, (id, bytes) => pulls.readDirectly(id, bytes));
  return { condition, counted, pulls, running: list && new RunningReporter(env, { links, list }) };
}

/** Records that the caller does not provide are kept in memory. */
function recordsOf(
  env: Env,
  deps: AgentDeps,
): { publicContent: PublicContent; privateContent: PrivateContent } {
  const publicContent =
    deps.publicContent ??
    new PublicContent(env.clock, null, { maxAgeMs: 3_600_000, tagMaxAgeMs: null });
  const privateContent = deps.privateContent ?? new PrivateContent(env, null, { maxAgeMs: null });
  return { publicContent, privateContent };
}

/** Applies a supernode's message about a swarm. */
function handleTrackerMessage(membership: Membership, word: TrackerMessage): void {
  if (word.type === "grant-source") membership.allowSource(word.pieces);
  else if (word.type === "peers") {
    membership.hint(word.rarest);
    membership.addPeers(word.peers);
  }
}

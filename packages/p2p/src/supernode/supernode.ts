// Composition root of the supernode, which is both tracker and seeder. It authorizes clients, reads
// each blob from its source once, and introduces the downloading nodes to each other.
//
//   link ─► exchange ─┬─ pieces ───────────► mesh (super-seeding)
//                     ├─ requests ─────────► agent-requests ─► permissions, manifests ─► source
//                     ├─ preheat reports ──► preheat-jobs
//                     ├─ recorded starts ──► start-records
//                     ├─ pull reports ─────► roll-outs
//                     ├─ running images ───► running-lists
//                     └─ tracker messages ─► swarms ─┬─► members, budget
//                                                    └─► source-fetch ─► source
//
// Agents announce their state again after a supernode restarts. Supernodes share only their
// addresses (roster.ts), keys, evictions and recent permissions. Agents assign blobs to them
// (core/rendezvous.ts).

import { setMaxListeners } from "node:events";
import type { Env } from "@sampan/env";
import type { Digest, RunningFeed } from "@sampan/oci/model";
import type { BlockStore } from "../blocks/block-lists.ts";
import type { RemoveCached } from "../blocks/blocked-content.ts";
import { createMesh } from "../core/index.ts";
import type { Exchange } from "../exchange/exchange.ts";
import { createExchange } from "../exchange/mesh-exchange.ts";
import type { FileSource } from "../files/file-source.ts";
import { hasherOf } from "../hashing/hasher.ts";
import { type Signer, type Trust, ticketLifeMs, type Verifier } from "../identity/identity.ts";
import { recognizingOwnTickets } from "../identity/signing.ts";
import { BlobFile } from "../pieces/blob-file.ts";
import { isCacheFull } from "../pieces/disk-room.ts";
import type { PieceStore } from "../pieces/piece-store.ts";
import { runShrinking } from "../pieces/shrinking.ts";
import type { LoadCodec } from "../pieces/whole-blobs.ts";
import { PreheatWorker } from "../preheat/worker.ts";
import { countingBlobs, countingFiles } from "../source/counted-reads.ts";
import type { PrivateContent } from "../source/private-content.ts";
import type { PublicContent } from "../source/public-content.ts";
import type { UnsentPulls } from "../source/pull-reports.ts";
import type { Upstream } from "../source/registry-location.ts";
import type { Source } from "../source/source.ts";
import type { Dialer, Link } from "../wire/link.ts";
import { type NodeId, upstreamsMax } from "../wire/messages.ts";
import { BlockFeed } from "./access/block-feed.ts";
import { ClosedRegistries } from "./access/closed-registries.ts";
import { createEvictionNotices } from "./access/eviction-notices.ts";
import { ImagePermissions } from "./access/image-permissions.ts";
import { createBlockRelay } from "./access/offline-logins.ts";
import { Siblings } from "./access/siblings.ts";
import { OriginDeltas } from "./deltas/origin-deltas.ts";
import type { OriginHooks } from "./fetch/source-fetch.ts";
import { PreheatJobs } from "./preheat/jobs.ts";
import { createSupernodeLoader } from "./preheat/loader.ts";
import type { Preheater } from "./preheat/preheat.ts";
import { AgentRequests } from "./requests/agent-requests.ts";
import { StartRecords, type StartRecordsDeps } from "./requests/start-records.ts";
import { Receipts } from "./roll-outs/receipts.ts";
import { RollOuts } from "./roll-outs/roll-outs.ts";
import type { RollOutReader } from "./roll-outs/status.ts";
import { Roster } from "./roster.ts";
import { RunningLists } from "./running/running-lists.ts";
import { Activity } from "./status/activity.ts";
import { type AgentPullStore, LostAgents } from "./status/lost-agents.ts";
import type {
  LinkedNode,
  SupernodeActivity,
  SupernodeStatus,
  SupernodeTotals,
} from "./status/status.ts";
import { HeldLayers } from "./swarms/held-layers.ts";
import { Holders } from "./swarms/holders.ts";
import { Members } from "./swarms/members.ts";
import { SeederSearch } from "./swarms/seeder-search.ts";
import { Swarms, type SwarmsDeps } from "./swarms/swarms.ts";

export interface Supernode {
  /** Takes over an inbound link. */
  accept(link: Link): void;
  readonly acceptStream?: Exchange["attachStream"];
  /** Runs until the signal aborts, then closes every link. */
  run(signal: AbortSignal): Promise<void>;
  status(): SupernodeStatus;
  /** Returns the addresses of the other supernodes, at less cost than `status`. */
  others?(): readonly string[];
  /** Returns true if the registry is known to have turned off anonymous access. */
  requiresLogin?(registry: string): boolean;
  /** Returns the connected agents. */
  nodes(): readonly LinkedNode[];
  activity(): SupernodeActivity;
  readonly rollOuts?: RollOutReader;
  readonly running?: RunningFeed;
  totals(): SupernodeTotals;
  /** Stops sharing a cached item. Returns false if a node is downloading it. */
  release(digest: Digest): boolean;
  readonly preheat: Preheater;
  readonly blocks: BlockFeed;
}

export interface SupernodeDeps {
  /** This node's ID. */
  readonly node: NodeId;
  readonly signer: Signer;
  readonly verifier: Verifier;
  readonly dialer: Dialer;
  readonly pieces: PieceStore;
  readonly source: Source;
  /** The origin of files. Without it, the supernode distributes only blobs. */
  readonly files?: FileSource;
  readonly origin?: OriginHooks;
  /** Without it, the supernode makes and applies no deltas. */
  readonly loadCodec?: LoadCodec | undefined;
  /** Reads a delta of the co-located registry. Returns null for any other registry. */
  readonly readOwnDelta?: Source["readDelta"];
  /** Keeps the lists of blocked images across a restart. */
  readonly blockStore?: BlockStore | undefined;
  readonly removeCached?: RemoveCached | undefined;
  /** Returns the evicted nodes. */
  readonly evicted?: () => Iterable<NodeId>;
  /** The grants and records of private images, which `source` keeps up to date. */
  readonly privateContent?: PrivateContent | undefined;
  /** The records of public images, which `source` keeps up to date. */
  readonly publicContent?: PublicContent | undefined;
  /** Keeps the unsent reports of pulls for the next start. */
  readonly unsentPulls?: UnsentPulls | undefined;
  /** Keeps the time of each agent's last pull across a restart. */
  readonly agentPulls?: AgentPullStore | undefined;
  /** Keeps the recorded starts of containers across a restart. */
  readonly startFiles?: StartRecordsDeps["startFiles"];
}

export interface SupernodeOptions {
  /** This node's host name, for display. */
  readonly name?: string;
  /** This node's zone, as in its hello. */
  readonly zone: string;
  /** Bytes per second to all agents together, or null for no limit. */
  readonly uploadRate: number | null;
  /** `host:port` of other supernodes. One running one is enough, and this one may be listed. */
  readonly supernodes: readonly string[];
  /** The registries that `source` reads from other hosts. */
  readonly upstreams?: readonly Upstream[];
}

/** `sendingMax` limits the pieces in flight to all agents together. */
const meshOptions = { superSeeds: true, sendingMax: 64, neighboursAim: 0 };

export function createSupernode(
  env: Env,
  given: SupernodeDeps,
  options: SupernodeOptions,
): Supernode {
  const ending = new AbortController();
  // Every request in flight adds a listener.
  setMaxListeners(0, ending.signal);
  const links = new Set<Link>();
  const { activity, counted, receipts, rollOuts, running, swarmHooks } = createRecords(env, given);
  const closed = new ClosedRegistries(env, { ...counted, agents: links }, ending.signal);
  const observed = { ...counted, receipts, source: closed.source };
  const deps = { ...observed, source: withOriginDeltas(env, observed, () => swarms) };
  const blocks = new BlockFeed(env, deps);
  const agents = new Members(env);
  const upstreams = (options.upstreams ?? []).slice(0, upstreamsMax);
  const relayBlock = createBlockRelay(env, deps.privateContent, links);
  const evictions = createEvictionNotices(env.clock, links, deps.evicted);
  const holders = new Holders(env, (digest) => exchange.claimants(digest));
  const search = new SeederSearch(env.clock);
  const heldLayers = new HeldLayers(env, holders, search, hasherOf(deps.pieces));
  const { signer, verifier } = recognizingOwnTickets(deps);
  const lostAgents = new LostAgents(env.clock, deps.node, deps.agentPulls);
  const starts = new StartRecords(env, deps);
  const onLinked = (link: Link): void => closed.reportTags(link);
  const siblings = new Siblings(env, { ...deps, onLinked }, ending.signal);
  const images = new ImagePermissions(env, { ...deps, siblings, upstreams }, ending.signal);

  const createTicket = (digest: Digest, node: NodeId, { opening, isSure }: Trust): Uint8Array =>
    signer.ticket({ opening, isSure, digest, node, expiresMs: env.clock.now() + ticketLifeMs });
  const exchange: Exchange = createExchange(
    env,
    {
      ...deps,
      verifier,
      mesh: createMesh({ ...meshOptions, seed: env.random.int(2 ** 32) }),
      others: (link, message) => {
        const parts = [holders, starts, closed, swarms, rollOuts, running, blocks];
        if (parts.some((part) => part.take(link, message))) return;
        if (message.type === "image-blocked") relayBlock(message);
        else if (message.type === "division") search.divided(link, message);
        else if (message.type === "condition") activity.reported(link, message);
        else if (message.type === "ask-neighbours")
          link.send({ type: "neighbours", peers: agents.introduce(link) });
        else if (!preheat.take(link, message)) requests.handleMessage(link, message);
      },
      word: (membership, link, word) => swarms.handleMessage(membership, link, word),
      onMember: (membership, link, isMember) => swarms.onMember(membership, link, isMember),
      // source-fetch.ts reads the source in order, so the mesh never gets a grant.
      readSource: async () => undefined,
    },
    { ...options, downloadRate: null },
  );
  const swarms: Swarms = new Swarms(env, {
    ...deps,
    exchange,
    holders,
    search,
    heldLayers,
    ...swarmHooks,
    createTicket: (digest, trust) => createTicket(digest, deps.node, trust),
  });
  const requests = new AgentRequests(
    env,
    {
      ...deps,
      swarms,
      heldLayers,
      blocks: blocks.lists,
      images,
      lostAgents,
      onReceived: swarmHooks.onReceived,
      createTicket: (digest, link, trust) => createTicket(digest, link.node, trust),
    },
    ending.signal,
  );

  const tellOthers = (link: Link) => link.send({ type: "supernodes", addresses: roster.addresses });
  const changed = (): void => {
    links.forEach(tellOthers);
    siblings.follow(roster.addresses);
  };
  const roster = new Roster(env, { ...deps, changed }, options.supernodes, ending.signal);

  const known = { agents: links, blocks, requests, rollOuts, roster, starts, swarms };
  const { preheat, worker } = createPreheating(env, { ...deps, ...known }, options, ending.signal);

  return {
    preheat,
    blocks,
    rollOuts,
    running,
    acceptStream: exchange.attachStream,
    accept(link) {
      if (link.role === "supernode") {
        roster.accept(link, (message) =>
          [images, closed, worker].some((part) => part.take(link, message)),
        );
        return;
      }
      links.add(link);
      blocks.connected(link);
      agents.add(link);
      activity.connected(link);
      lostAgents.connected(link);
      void link.closed.then((reason) => {
        links.delete(link);
        agents.remove(link);
        activity.disconnected(link, reason);
        for (const part of [running, rollOuts, swarms, holders, search]) part.gone(link);
        preheat.gone(link, reason);
      });
      exchange.attach(link);
      tellOthers(link);
      evictions.send(link);
      closed.send(link);
      sendSettings(link, deps, upstreams);
    },
    async run(signal) {
      const end = (): void => ending.abort(signal.reason);
      if (signal.aborted) end();
      signal.addEventListener("abort", end, { once: true });
      const shrinking = runShrinking(env, deps.pieces, (id) => swarms.releaseIdle(id), signal);
      const parts = [exchange.run(signal), swarms.run(signal), roster.run(), closed.run()];
      await Promise.all([...parts, evictions.run(signal), blocks.lists.run(signal), shrinking]);
    },
    status: () => statusOf(deps, links, swarms, roster),
    requiresLogin: (registry) => closed.has(registry),
    others: () => roster.addresses,
    activity: () => activity.status(),
    totals: () => ({
      ...activity.totals(),
      failedRequests: requests.failures,
      cacheBytes: deps.pieces.usage.bytes,
    }),
    release: (digest) => swarms.release(digest),
    nodes: () => [...links].map(({ node, hello: { address, name } }) => ({ node, name, address })),
  };
}

/** Creates the records of traffic and roll-outs. `counted` has the sources whose reads they count. */
function createRecords(env: Env, deps: SupernodeDeps) {
  const { clock } = env;
  const running: RunningLists = new RunningLists(env, {
    onStored: (link, before) => rollOuts.storedChanged(link, before),
  });
  const activity = new Activity(clock);
  const receipts = new Receipts(clock, deps.signer);
  const rollOuts = new RollOuts(clock, {
    receipts,
    agents: () => activity.links(),
    isConnected: (node) => activity.isConnected(node),
    storedOn: (link) => running.storedOn(link),
  });
  const countBlob = (digest: Digest, bytes: number): void => {
    activity.readFromOrigin(bytes);
    rollOuts.readFromOrigin(digest, bytes);
  };
  const files = deps.files && countingFiles(deps.files, (bytes) => activity.readFromOrigin(bytes));
  const counted = {
    ...deps,
    source: countingBlobs(deps.source, countBlob),
    ...(files && { files }),
  };
  const onReceived: SwarmsDeps["onReceived"] = (link, added, held) => {
    activity.received(link, added);
    // The local registry's blobs are not cached, so each piece that is sent is read from its store.
    if (held instanceof BlobFile) countBlob(held.digest, added.fromSupernode);
  };
  const onNamed = (repository: string): void => rollOuts.namedBySwarm(repository);
  return { activity, counted, receipts, rollOuts, running, swarmHooks: { onNamed, onReceived } };
}

function withOriginDeltas(env: Env, deps: SupernodeDeps, swarms: () => Swarms): Source {
  const { loadCodec, source } = deps;
  return loadCodec ? new OriginDeltas(env, { ...deps, loadCodec, swarms }).source : source;
}

interface PreheatingDeps extends SupernodeDeps {
  readonly agents: ReadonlySet<Link>;
  readonly blocks: BlockFeed;
  readonly requests: AgentRequests;
  readonly rollOuts: RollOuts;
  readonly roster: Roster;
  readonly starts: StartRecords;
  readonly swarms: Swarms;
}

/** Creates the queue of this supernode's jobs, and the worker for those of the others. */
function createPreheating(
  env: Env,
  deps: PreheatingDeps,
  { name = "supernode" }: SupernodeOptions,
  signal: AbortSignal,
): { preheat: PreheatJobs; worker: PreheatWorker } {
  const { agents, blocks, requests, rollOuts, roster } = deps;
  const source: Source = {
    ...deps.source,
    manifest: (wanted, until) =>
      blocks.lists.guard(wanted, () => deps.source.manifest(wanted, until)),
  };
  const loader = createSupernodeLoader(env, { ...deps, source, files: requests.files });
  const preheat = new PreheatJobs(
    env,
    {
      ...deps,
      source,
      name,
      loader,
      agents: () => agents,
      sendTag: (link, tagged) => rollOuts.sendTag(link, tagged),
      supernodes: () => roster.addresses,
    },
    signal,
  );
  return { preheat, worker: new PreheatWorker(env, loader) };
}

function sendSettings(link: Link, deps: SupernodeDeps, upstreams: readonly Upstream[]): void {
  link.send({ type: "upstreams", upstreams });
  const maxAgeMs = deps.privateContent?.grants.maxAgeMs ?? 0;
  link.send({ type: "login-max-age", maxAgeMs });
}

function statusOf(
  deps: SupernodeDeps,
  links: ReadonlySet<Link>,
  swarms: Swarms,
  roster: Roster,
): SupernodeStatus {
  const { bytes, bytesMax } = deps.pieces.usage;
  const cache = { bytes, bytesMax, blobs: deps.pieces.list().length };
  return {
    node: deps.node,
    links: links.size,
    announcements: swarms.announcements,
    supernodes: roster.addresses,
    unreachableSupernodes: roster.unreachable,
    cache,
    isCacheFull: isCacheFull(deps.pieces.usage),
    swarms: swarms.status(),
  };
}

// One download's search for a neighbour that supplies its layer. It runs the rounds of the election, proves
// access and copies the layer. Whatever is missing when it ends comes from the registry.

import { assert, type Env, errorCode, errorMessage, IoError, withAnySignal } from "@sampan/env";
import { sleepUnlessAborted, unlessAborted } from "@sampan/env/async";
import { type ByteRange, pieceBytes } from "@sampan/oci/model";
import type { PieceRun } from "../../core/index.ts";
import { type LayerStatus, type Pace, ReaderElection, stages } from "../../core/reader-election.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import type { Source } from "../../source/source.ts";
import type { Link } from "../../wire/link.ts";
import type { BlobRequest, MessageOf, NodeId } from "../../wire/messages.ts";
import type { LayerName } from "../../wire/standby-messages.ts";
import type { Download } from "../downloads/download.ts";
import type { Supernodes } from "../supernodes/supernodes.ts";
import { computeProof } from "./access-proof.ts";
import { copyLayer, type LayerCopyDeps } from "./layer-copy.ts";
import { copiesMax } from "./layer-grants.ts";
import type { Neighbours } from "./neighbours.ts";

export interface LayerSearchDeps extends LayerCopyDeps {
  readonly node: NodeId;
  readonly neighbours: Neighbours;
  readonly store: Pick<PieceStore, "usage">;
  readonly source: Pick<Source, "find" | "read">;
  readonly supernodes: Pick<Supernodes, "reachable" | "mayRecover">;
}

/** Null if the neighbour has not responded. */
type StatusReply = MessageOf<"layer-status"> | null;

/** The pause between rounds is a share of the time waited, within these limits. */
const roundPause = { share: 0.05, minMs: 100, maxMs: 500 };
/** The wait for links to former neighbours, or to nodes that neighbours have named. */
const dialMs = 500;
/** A supernode that has paused within a layer will read the rest anyway, so it gets this long. */
const resumeMs = 5_000;
const checkMs = 500;
const rangeCheckMs = 100;
/** A search dials at most this many of the nodes that its neighbours name. */
const introducedMax = 4;
const probe = { firstMs: 2_000, everyMs: 20_000 };
/** One piece can arrive much faster than a whole image would, so no more is expected of a node. */
const nodeBytesPerMsMax = 20_000;

export class LayerSearch {
  readonly #env: Env;
  readonly #deps: LayerSearchDeps;
  readonly #download: Download;
  readonly #name: LayerName;
  readonly #election: ReaderElection<NodeId>;
  readonly #introduced = new Set<NodeId>();
  #copy: { readonly from: NodeId; readonly stop: AbortController; bytes: number } | null = null;
  #probedBytesPerMs: number | null = null;
  #hasRanges = false;
  #stage: "deferred" | "electing" | "ended" = "deferred";
  /** True once a neighbour has turned out to need or have the layer. */
  #hasCompany = false;

  constructor(env: Env, deps: LayerSearchDeps, download: Download) {
    const { bytes, digest } = download.membership.held;
    this.#env = env;
    this.#deps = deps;
    this.#download = download;
    this.#name = { registry: this.#caller.registry.toLowerCase(), digest, bytes };
    const elected = { digest, bytes, stepBytes: pieceBytes(bytes) };
    this.#election = new ReaderElection(deps.node, elected, env.clock.monotonic());
  }

  /** A returning supernode would read the layer again, so neighbours finish what they began without one. */
  get outlastsOutage(): boolean {
    return this.#hasCompany && this.#download.membership.ticket === null;
  }

  get isSuperseded(): boolean {
    return this.#deps.supernodes.reachable && !this.outlastsOutage;
  }

  /** Returns the status for a neighbour that needs the layer. */
  report(): LayerStatus<NodeId> | null {
    if (this.isSuperseded || this.#stage === "deferred") return null;
    this.#hasCompany = true;
    if (this.#copy === null && this.#stage === "electing") return this.#election.status;
    const { bytes, have } = this.#download.membership.held;
    const progress = this.#copy?.bytes ?? have.count * pieceBytes(bytes);
    return { stage: "working", path: [this.#deps.node], progress };
  }

  /** Throws IoError if the registry or the cache fails. */
  async run(signal: AbortSignal): Promise<void> {
    const ended = new AbortController();
    await withAnySignal([signal, ended.signal], (until) =>
      Promise.race([
        this.#elect(until),
        this.#watch(until),
        this.#probe(until),
        this.#supplyRanges(until),
      ]).finally(() => {
        this.#stage = "ended";
        ended.abort();
      }),
    );
  }

  async #elect(signal: AbortSignal): Promise<void> {
    const { clock } = this.#env;
    const { neighbours } = this.#deps;
    // A copy needs a second cache entry, so a node without room for that has nothing to wait for.
    if (2 * this.#name.bytes > this.#deps.store.usage.bytesMax) return;
    if (this.#mayResume()) await clock.sleep(resumeMs, signal);
    this.#stage = "electing";
    const startedAt = clock.monotonic();
    const { addresses } = neighbours;
    this.#download.membership.addPeers(addresses);
    if (addresses.length > 0 && neighbours.links.length === 0) await clock.sleep(dialMs, signal);
    while (!this.#download.membership.held.have.isFull) {
      const { links } = neighbours;
      if (links.length === 0) return;
      const replies = await Promise.all(
        links.map((link) => this.#deps.requests.ask(link, "ask-layer", this.#name)),
      );
      const statuses = links.flatMap((link, index) => statusOf(link, replies[index] ?? null));
      if (statuses.every(({ stage }) => stage === "candidate") && this.#dialRequesters(replies)) {
        await clock.sleep(dialMs, signal);
        continue;
      }
      this.#hasCompany ||= statuses.length > 0;
      if (this.#hasCompany && !(await this.#canProve(signal))) return;
      const decision = this.#election.round(statuses, this.#pace());
      if (decision.type === "read-registry") return;
      const holder = decision.type === "copy" && links.find(({ node }) => node === decision.from);
      if (holder && (await this.#copyFrom(holder, signal))) return;
      const pauseMs = Math.max(
        (clock.monotonic() - startedAt) * roundPause.share,
        roundPause.minMs,
      );
      await clock.sleep(Math.min(pauseMs, roundPause.maxMs), signal);
    }
  }

  /** Returns true if a supernode that may only have paused was sending the layer to several nodes. */
  #mayResume(): boolean {
    const { membership } = this.#download;
    const { peer, supernode } = membership.traffic;
    const hasPeers = [...membership.neighbours()].some(({ link }) => link.role === "agent");
    return this.#deps.supernodes.mayRecover && peer + supernode > 0 && hasPeers;
  }

  /** Stops a slow copy, and resolves if a supernode takes over. */
  async #watch(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !this.isSuperseded) {
      this.#download.noteSourceWait();
      const copy = this.#copy;
      // The holder's uplink also serves other copies.
      if (copy !== null && this.#election.isSlow(copy.from, copy.bytes * copiesMax, this.#pace())) {
        copy.stop.abort(new IoError("stalled", "the neighbour is much slower than the registry"));
      }
      await sleepUnlessAborted(this.#env.clock, checkMs, signal);
    }
  }

  /**
   * Now and then, reads the piece that a client waits for. This tells a slow neighbour from a slow registry,
   * and feeds the container runtime, which cancels a pull that receives nothing.
   */
  async #probe(signal: AbortSignal): Promise<void> {
    const { clock } = this.#env;
    const { bytes, have } = this.#download.membership.held;
    await clock.sleep(probe.firstMs, signal);
    while (!have.isFull) {
      const startedAt = clock.monotonic();
      const awaited = [...this.#download.awaited].find(({ first }) => !have.has(first));
      const first = awaited?.first ?? have.firstMissing();
      if (await this.#readRegistry({ first, count: 1 }, signal))
        this.#probedBytesPerMs = pieceBytes(bytes) / (clock.monotonic() - startedAt);
      await clock.sleep(probe.everyMs, signal);
    }
  }

  /** Reads closed ranges from the registry, because a running container cannot wait for the whole layer. */
  async #supplyRanges(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const runs = [...this.#download.awaited].filter(({ isClosedRange }) => isClosedRange);
      const outcomes = await Promise.all(runs.map((run) => this.#readRegistry(run, signal)));
      await this.#env.clock.sleep(outcomes.includes(false) ? probe.firstMs : rangeCheckMs, signal);
    }
  }

  /** Returns false if the registry fails, which is no reason to give up on the neighbours. */
  #readRegistry(run: PieceRun, signal: AbortSignal): Promise<boolean> {
    return this.#deps.downloads.readSource(this.#download.membership, run, signal).then(
      () => true,
      () => false,
    );
  }

  /** The latest client request. Its credential goes only to the registry. */
  get #caller(): BlobRequest {
    const { wanted } = this.#download;
    assert(wanted !== null, "a search began without a client");
    return wanted;
  }

  #pace(): Pace {
    const probed = this.#probedBytesPerMs;
    const active = [...this.#deps.downloads].filter((one) => !one.isComplete && !one.isPartial);
    const layers = Math.max(active.length, 1);
    const ownBytesPerMs = probed === null ? null : Math.min(probed, nodeBytesPerMsMax) / layers;
    return { now: this.#env.clock.monotonic(), ownBytesPerMs };
  }

  /** Dials other nodes that have asked the neighbours for the layer. Returns false if none is new. */
  #dialRequesters(replies: readonly StatusReply[]): boolean {
    const { neighbours } = this.#deps;
    const known = new Set([...this.#introduced, ...neighbours.links.map(({ node }) => node)]);
    const named = replies.flatMap((reply) => reply?.requesters ?? []);
    const requesters = [...new Map(named.map((requester) => [requester.node, requester])).values()]
      .filter(({ node }) => !known.has(node) && neighbours.accepts(node))
      .slice(0, introducedMax - this.#introduced.size);
    if (requesters.length === 0) return false;
    for (const { node } of requesters) this.#introduced.add(node);
    this.#download.membership.addPeers(requesters);
    return true;
  }

  /** A registry without range requests would send several copies of the layer for one proof. */
  async #canProve(signal: AbortSignal): Promise<boolean> {
    if (this.#hasRanges) return true;
    const found = await this.#deps.source.find(this.#caller, signal);
    this.#hasRanges = found.ok && found.value.ranges;
    return this.#hasRanges;
  }

  /** Returns false if the holder is busy or has failed. */
  async #copyFrom(from: Link, signal: AbortSignal): Promise<boolean> {
    const copy = { from: from.node, stop: new AbortController(), bytes: 0 };
    const onProgress = (bytes: number): void => {
      copy.bytes += bytes;
    };
    const { membership } = this.#download;
    this.#copy = copy;
    try {
      return await withAnySignal([signal, copy.stop.signal], async (until) => {
        if (!(await unlessAborted(this.#proveAccess(from, until), until))) return false;
        if (await copyLayer(this.#deps, { membership, from, onProgress }, until)) return true;
        // If this node had pieces of its own, the wrong ones may be among them.
        if (this.#download.membership.held.have.count === 0) this.#deps.neighbours.ban(from.node);
        throw new IoError("corrupt", "digest mismatch");
      });
    } catch (error) {
      if (signal.aborted || errorCode(error) === "disk-full") throw error;
      const fields = { digest: this.#name.digest, node: from.node, reason: errorMessage(error) };
      this.#env.log.warn("cannot copy a layer from a neighbour", fields);
      this.#election.exclude(from.node);
      return false;
    } finally {
      this.#copy = null;
    }
  }

  /** Returns false if the holder is busy. */
  async #proveAccess(holder: Link, signal: AbortSignal): Promise<boolean> {
    const { node, requests } = this.#deps;
    const seed = (await requests.ask(holder, "ask-challenge", this.#name))?.seed;
    if (!seed?.length) return false;
    const challenge = { seed, bytes: this.#name.bytes, requester: node, holder: holder.node };
    const proof = await computeProof(challenge, (range) => this.#readSample(range, signal));
    const verdict = await requests.ask(holder, "prove-access", { ...this.#name, proof });
    if (!verdict?.isGranted)
      throw new IoError("refused", "the neighbour did not accept the proof of access");
    return true;
  }

  async #readSample(range: ByteRange, signal: AbortSignal): Promise<Uint8Array> {
    const read = await this.#deps.source.read(this.#caller, range, signal);
    if (!read.ok) throw new IoError("refused", read.error.message);
    const chunks: Uint8Array[] = [];
    for await (const chunk of read.value) chunks.push(Buffer.from(chunk));
    return Buffer.concat(chunks);
  }
}

/** Returns the reply's status, unless it has none or an invalid one. */
function statusOf({ node }: Link, reply: StatusReply): LayerStatus<NodeId>[] {
  const stage = stages.find((one) => one === reply?.stage);
  if (reply === null || stage === undefined || reply.path.at(-1) !== node) return [];
  return [{ stage, path: reply.path, progress: reply.progress }];
}

// Requests pieces from peers, within the memory and rate limits. Each request names the link on which
// the piece should arrive, and asks for compression if the network is slow.
//
// Memory bound: the mesh gets an offer only while less than `arrivingBytesMax` is requested or
// waiting to be stored, and an offer yields one piece or run. This covers the buffers of all threads.

import { assert, type Clock, type Env, type Timer } from "@sampan/env";
import type { RateLimiter } from "@sampan/env/async";
import { type MemoryBudget, type MemoryGrant, memoryBudget } from "@sampan/env/memory";
import { pieceRange } from "@sampan/oci/model";
import type { MeshEvent, PieceIndex, PieceRun } from "../core/index.ts";
import type { BufferPool } from "../transfer/buffer-pool.ts";
import { DownloadSpeed } from "../transfer/download-speed.ts";
import {
  LinkReceiver,
  type PieceRequest,
  type ReceivedPiece,
  type Receiver,
} from "../transfer/receiver.ts";
import { codecs } from "../wire/features.ts";
import { DataLinks } from "./data-links.ts";
import type { ThreadOptions } from "./exchange.ts";
import type { Peer, PeerSession } from "./peer-session.ts";

/** It is at most half of the memory budget. */
export const arrivingBytesMax = 64 * 1024 * 1024;

/** Maximum queued offers. Further ones get no response, which the sender tolerates. */
const waitingMax = 1_000;
/** Above this speed, 320 Mbit/s, the network delivers a piece sooner than a CPU compresses it. */
const compressedBytesPerMsMax = 40_000;
/** A node that has received no piece for this long counts as idle. */
const idleMs = 2_000;

export interface PieceRequestsDeps {
  readonly buffers: BufferPool;
  readonly limit: RateLimiter;
  readonly threads: ThreadOptions | undefined;
  readonly dispatch: (event: MeshEvent) => void;
  /** See `DataLinksDeps`. */
  readonly controlLinks: () => number;
  readonly ban: (peer: Peer, reason: string) => void;
}

interface OpenRequest extends PieceRequest {
  readonly session: PeerSession;
  readonly receiver: Receiver;
  readonly run: OpenRun;
  readonly memory: MemoryGrant;
}

/** The pieces of a run wait for each other, so that they are acknowledged and written together. */
interface OpenRun {
  /** The number of pieces that have neither arrived nor been cancelled. */
  expected: number;
  readonly arrived: { readonly request: OpenRequest; readonly received: ReceivedPiece }[];
}

export class PieceRequests {
  /** Null if the node uses no threads. */
  readonly dataLinks: DataLinks | null;
  readonly #clock: Clock;
  readonly #deps: PieceRequestsDeps;
  readonly #budget: MemoryBudget;
  readonly #open = new Set<OpenRequest>();
  readonly #waiting: (() => void)[] = [];
  readonly #speed = new DownloadSpeed();
  #sinceIdle = { bytes: 0, lastMs: 0 };
  #bytes = 0;
  #timer: Timer | null = null;

  constructor(env: Env, deps: PieceRequestsDeps) {
    const { threads, ban } = deps;
    this.#clock = env.clock;
    this.#deps = deps;
    this.#budget = memoryBudget(env);
    const onClosed = (link: Receiver) => this.#abortAll(link);
    this.dataLinks =
      threads === undefined
        ? null
        : new DataLinks(env, { threads, ban, onClosed, controlLinks: deps.controlLinks });
  }

  /** Bytes requested but not yet stored. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Calls `deliver`, which passes an offer to the mesh, once the memory and rate limits allow. */
  whenRoom(deliver: () => void): void {
    if (this.#waiting.length < waitingMax) this.#waiting.push(deliver);
    this.#admit();
  }

  request(session: PeerSession, { first, count }: PieceRun): void {
    const { peer, swarm, claim } = session;
    const { link } = peer;
    assert(claim !== null, "only a peer that has entered the swarm makes offers");
    const dataLink = this.dataLinks?.forRequest(peer) ?? null;
    const run: OpenRun = { expected: count, arrived: [] };
    for (let piece = first; piece < first + count; piece++) {
      this.cancel(session, piece);
      const { start, end } = pieceRange(swarm.held.bytes, piece);
      const request: OpenRequest = {
        session,
        receiver: dataLink ?? this.receiverOf(peer),
        run,
        memory: this.#budget.charge("download", end - start),
        channel: claim.channel,
        piece,
        bytes: end - start,
        needsHash: () => swarm.needsHash(peer, piece),
        received: (received) => this.#onReceived(request, received),
      };
      this.#open.add(request);
      this.#bytes += request.bytes;
      request.receiver.expect(request);
    }

    // A new peer counts as slow: on a fast link, that wastes only a few milliseconds.
    const isSlow = peer.receivedBytes === 0 || this.#speed.bytesPerMs < compressedBytesPerMsMax;
    const codec = codecs.find((name) => isSlow && link.supports(name)) ?? "";
    const about = { channel: swarm.number, piece: first };
    const onDataLink = dataLink !== null;
    if (count > 1) link.send({ type: "request-run", ...about, count, codec, onDataLink });
    else if (codec === "" && !onDataLink) link.send({ type: "take", ...about });
    else link.send({ type: "request", ...about, codec, onDataLink });
  }

  /** Stops expecting one piece from the session, or all of them. */
  cancel(session: PeerSession, piece?: PieceIndex): void {
    const cancelled: OpenRequest[] = [];
    for (const request of this.#open) {
      if (request.session === session && request.piece === (piece ?? request.piece))
        cancelled.push(request);
    }
    for (const request of cancelled) {
      if (!this.#open.delete(request)) continue;
      request.receiver.cancel(request);
      this.#settle(request.run);
      this.#free(request);
    }
  }

  /** Returns the receiver of the peer's control link. */
  receiverOf(peer: Peer): LinkReceiver {
    peer.receiver ??= new LinkReceiver(this.#clock, {
      link: peer.link,
      buffers: this.#deps.buffers,
      onViolation: (reason) => this.#deps.ban(peer, reason),
    });
    return peer.receiver;
  }

  #onReceived(request: OpenRequest, received: ReceivedPiece): void {
    this.#open.delete(request);
    this.#deps.limit.spend(request.bytes);
    this.#measure(request, received);
    request.run.arrived.push({ request, received });
    this.#settle(request.run);
  }

  /** Counts one piece of the run as arrived or cancelled. */
  #settle(run: OpenRun): void {
    run.expected -= 1;
    if (run.expected > 0) return;
    for (const { request, received } of run.arrived) void this.#store(request, received);
  }

  async #store(request: OpenRequest, received: ReceivedPiece): Promise<void> {
    const { piece } = request;
    const { peer, swarm } = request.session;
    peer.link.send({ type: "got", channel: swarm.number, piece });
    await swarm.writer.fromPeer(peer, piece, received);
    received.release();
    this.#free(request);
  }

  #measure({ session: { peer, swarm }, bytes }: OpenRequest, received: ReceivedPiece): void {
    const endMs = this.#clock.monotonic();
    const wireBytes = received.compressed?.content.length ?? bytes;
    this.#speed.add({ bytes: wireBytes, startMs: endMs - received.transferMs, endMs });
    const earlierBytes = endMs - this.#sinceIdle.lastMs > idleMs ? 0 : this.#sinceIdle.bytes;
    this.#sinceIdle = { bytes: earlierBytes + bytes, lastMs: endMs };
    peer.receivedBytes += bytes;
    const { have } = swarm.held;
    const missingBytes = swarm.isOnDemand ? 0 : (have.length - have.count) * bytes;
    const { bytesPerMs } = this.#speed;
    this.dataLinks?.onPiece(peer, { bytesPerMs, downloadBytes: earlierBytes + missingBytes });
  }

  /** Makes the mesh request again what a closed data link has not delivered. */
  #abortAll(link: Receiver): void {
    for (const { session, piece, receiver } of this.#open) {
      if (receiver !== link) continue;
      const { peer, swarm } = session;
      peer.link.send({ type: "cancel", channel: swarm.number, piece });
      this.cancel(session, piece);
      this.#deps.dispatch({ type: "abort", swarm: swarm.number, peer: peer.number, piece });
    }
  }

  #free({ bytes, memory }: OpenRequest): void {
    memory.release();
    this.#bytes -= bytes;
    this.#admit();
  }

  #admit(): void {
    const bytesMax = Math.min(arrivingBytesMax, this.#budget.bytes / 2);
    while (this.#waiting.length > 0 && this.#bytes < bytesMax) {
      const debtMs = this.#deps.limit.debtMs();
      if (debtMs > 0) {
        this.#timer ??= this.#clock.timer(debtMs, () => {
          this.#timer = null;
          this.#admit();
        });
        return;
      }
      this.#waiting.shift()?.();
    }
  }
}

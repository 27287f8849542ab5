// Requests pieces from peers, within the memory and rate limits. Each request names the connection on
// which they should arrive, and asks for compression if the network is slow.
//
// Memory bound: the mesh gets an offer only while less than `arrivingBytesMax` is requested or
// waiting to be stored, and an offer yields one piece or run.

import { LinkMeter } from "@sampan/delta/choice";
import { assert, type Clock, type Counter, type Env, type Timer } from "@sampan/env";
import { RateLimiter } from "@sampan/env/async";
import {
  type BufferPool,
  type MemoryBudget,
  type MemoryGrant,
  memoryBudget,
} from "@sampan/env/memory";
import { pieceBytes } from "@sampan/oci/model";
import type { MeshEvent, PieceIndex, PieceRun } from "../core/index.ts";
import { piecesOf, runsOf } from "../core/runs.ts";
import { DownloadSpeed } from "../transfer/download-speed.ts";
import {
  LinkReceiver,
  type PieceRequest,
  type ReceivedPiece,
  type Receiver,
} from "../transfer/receiver.ts";
import { codecs } from "../wire/features.ts";
import { InboundStreams, type InboundStreamsDeps } from "./inbound-streams.ts";
import type { Peer, PeerSession } from "./peer-session.ts";

/** It is at most half of the memory budget. */
export const arrivingBytesMax = 64 * 1024 * 1024;

/** Maximum queued offers. Further ones get no response, which the sender tolerates. */
const waitingMax = 1_000;
/** Above this speed, 320 Mbit/s, the network delivers a piece sooner than a CPU compresses it. */
const compressedBytesPerMsMax = 40_000;
/** A smaller blob shows the delay of the link, and not its speed. */
const measuredBytesMin = 1024 * 1024;

export interface PieceRequestsDeps extends Omit<InboundStreamsDeps, "onClosed"> {
  readonly buffers: BufferPool;
  /** Bytes per second, or null for no limit. */
  readonly rate: number | null;
  readonly dispatch: (event: MeshEvent) => void;
}

/** The pieces of a run wait for each other, so that they are acknowledged and written together. */
interface OpenRun {
  readonly session: PeerSession;
  readonly receiver: Receiver;
  readonly bytes: number;
  readonly memory: MemoryGrant;
  /** Null if the run says little about the time that a whole layer takes. */
  readonly transfer: ReturnType<LinkMeter["begin"]> | null;
  /** The pieces that have neither arrived nor been cancelled. */
  readonly expected: Map<PieceIndex, PieceRequest>;
  readonly arrived: ReceivedPiece[];
}

export class PieceRequests {
  readonly streams: InboundStreams;
  readonly limit: RateLimiter;
  readonly #clock: Clock;
  readonly #deps: PieceRequestsDeps;
  readonly #budget: MemoryBudget;
  readonly #arrivedBytes: Counter;
  readonly #open = new Set<OpenRun>();
  readonly #waiting: (() => void)[] = [];
  readonly #speed = new DownloadSpeed();
  /** It counts from the request. `#speed` counts from a piece's first byte, so bursts make it too high. */
  readonly #link: LinkMeter;
  /** Bytes requested but not yet stored. */
  #bytes = 0;
  #timer: Timer | null = null;

  constructor(env: Env, deps: PieceRequestsDeps) {
    this.#clock = env.clock;
    this.#deps = deps;
    this.#link = new LinkMeter(env.clock);
    this.limit = new RateLimiter(env.clock, deps.rate);
    this.#budget = memoryBudget(env);
    this.#arrivedBytes = env.metrics.counter("sampan_pieces_arrived_bytes_total", {
      help: "Piece bytes from other nodes, by connection: data_stream, or the slower control_link.",
      labels: ["connection"],
    });
    this.streams = new InboundStreams(env, {
      ...deps,
      onClosed: (receiver, ending) => this.#abortAll(receiver, ending === "never-opened"),
    });
  }

  /** The measured speed of arriving pieces, or the rate limit if that is lower. Null if there is neither. */
  get bytesPerMs(): number | null {
    const { rate } = this.#deps;
    const measured = this.#link.bytesPerMs;
    if (measured === null) return rate === null ? null : rate / 1000;
    return Math.min(measured, (rate ?? Number.POSITIVE_INFINITY) / 1000);
  }

  get slowdown(): number {
    return this.#link.slowdown;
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
    const each = pieceBytes(swarm.held.bytes);
    const bytesFrom = (piece: PieceIndex): number => swarm.held.bytes - piece * each;
    const bytes = Math.min(count * each, bytesFrom(first));
    // A new peer counts as slow: on a fast link, that wastes only a few milliseconds.
    const isFast = peer.receivedBytes > 0 && this.#speed.bytesPerMs >= compressedBytesPerMsMax;
    // A process is waiting for each piece of a range, so those do not wait for a handshake.
    const mayWait = !swarm.isOnDemand;
    const inbound = this.streams.forRequest(peer, { isFast, mayWait });
    const receiver = inbound ?? this.receiverOf(peer);
    const memory = this.#budget.charge("download", bytes);
    const isMeasured = !swarm.isOnDemand && swarm.held.bytes >= measuredBytesMin;
    const transfer = isMeasured ? this.#link.begin() : null;
    const run: OpenRun = {
      session,
      receiver,
      bytes,
      memory,
      transfer,
      expected: new Map(),
      arrived: [],
    };
    const received = (piece: ReceivedPiece): void => this.#onReceived(run, piece);
    const pieces = piecesOf({ first, count });
    this.cancel(session, pieces);
    this.#open.add(run);
    this.#bytes += bytes;
    for (const piece of pieces) {
      const request: PieceRequest = {
        channel: claim.channel,
        piece,
        bytes: Math.min(each, bytesFrom(piece)),
        pieceBytes: each,
        needsHash: () => swarm.needsHash(peer, piece),
        received,
      };
      run.expected.set(piece, request);
      receiver.expect(request);
    }

    const codec = codecs.find((name) => !isFast && link.supports(name)) ?? "";
    const about = { channel: swarm.number, piece: first };
    if (inbound !== null) {
      const hasHashes = pieces.every((piece) => swarm.verifier.hasHash(piece));
      link.send({
        type: "stream-request",
        ...about,
        count,
        codec,
        stream: inbound.stream.number,
        hasHashes,
      });
    } else if (count > 1) link.send({ type: "request-run", ...about, count, codec });
    else if (codec === "") link.send({ type: "take", ...about });
    else link.send({ type: "request", ...about, codec });
  }

  /** Stops expecting these pieces from the session, or all of them. */
  cancel(session: PeerSession, pieces?: readonly PieceIndex[]): void {
    for (const run of [...this.#open].filter((one) => one.session === session)) {
      for (const piece of pieces ?? run.expected.keys()) {
        const request = run.expected.get(piece);
        if (request === undefined) continue;
        run.receiver.cancel(request);
        this.#settle(run, piece);
      }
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

  #onReceived(run: OpenRun, received: ReceivedPiece): void {
    this.limit.spend(received.content.length);
    run.transfer?.add(received.content.length);
    run.arrived.push(received);
    this.#settle(run, received.piece);
  }

  /** Counts one piece of the run as arrived or cancelled. */
  #settle(run: OpenRun, piece: PieceIndex): void {
    run.expected.delete(piece);
    if (run.expected.size > 0) return;
    this.#open.delete(run);
    run.transfer?.[Symbol.dispose]();
    if (run.arrived.length === 0) this.#free(run);
    else void this.#store(run);
  }

  async #store(run: OpenRun): Promise<void> {
    const { arrived, session } = run;
    const waitedMs = this.#measure(run);
    acknowledge(
      session,
      arrived.map(({ piece }) => piece),
      waitedMs,
    );
    await session.swarm.writer.fromPeer(session.peer, arrived, waitedMs);
    for (const piece of arrived) piece.release();
    this.#free(run);
  }

  /** Returns the run's wait for the network, if that shows how long runs may be. */
  #measure({ arrived, receiver, session: { peer } }: OpenRun): number | undefined {
    let bytes = 0;
    let wireBytes = 0;
    let transferMs = 0;
    for (const piece of arrived) {
      bytes += piece.content.length;
      wireBytes += (piece.compressed ?? piece).content.length;
      transferMs += piece.transferMs;
    }
    const endMs = this.#clock.monotonic();
    const isStream = receiver !== peer.receiver;
    this.#speed.add({ bytes: wireBytes, startMs: endMs - transferMs, endMs });
    this.#arrivedBytes.add(bytes, { connection: isStream ? "data_stream" : "control_link" });
    peer.receivedBytes += bytes;
    if (isStream) this.streams.delivered(peer);
    // A small compressed piece fits in the burst of a slow link, and a rate limit is not the network's.
    return isStream && wireBytes === bytes && this.#deps.rate === null ? transferMs : undefined;
  }

  /** Makes the mesh request again what a closed data stream has not delivered. */
  #abortAll(receiver: Receiver, isBlameless: boolean): void {
    for (const { session, expected } of [...this.#open].filter(
      (run) => run.receiver === receiver,
    )) {
      const { peer, swarm } = session;
      for (const piece of expected.keys()) {
        peer.link.send({ type: "cancel", channel: swarm.number, piece });
        this.cancel(session, [piece]);
        this.#deps.dispatch({
          type: "abort",
          swarm: swarm.number,
          peer: peer.number,
          piece,
          isBlameless,
        });
      }
    }
  }

  #free({ bytes, memory }: OpenRun): void {
    memory.release();
    this.#bytes -= bytes;
    this.#admit();
  }

  #admit(): void {
    const bytesMax = Math.min(arrivingBytesMax, this.#budget.bytes / 2);
    while (this.#waiting.length > 0 && this.#bytes < bytesMax) {
      const debtMs = this.limit.debtMs();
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

function acknowledge(
  { peer: { link }, swarm }: PeerSession,
  pieces: readonly PieceIndex[],
  waitedMs: number | undefined,
): void {
  const channel = swarm.number;
  if (pieces.length === 1 && waitedMs === undefined) {
    for (const piece of pieces) link.send({ type: "got", channel, piece });
    return;
  }
  const waitedMicros =
    waitedMs === undefined ? 0 : Math.min(Math.floor(waitedMs * 1000) + 1, 2 ** 31);
  for (const { first: piece, count } of runsOf(pieces))
    link.send({ type: "got-run", channel, piece, count, waitedMicros });
}

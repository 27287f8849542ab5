// Receives pieces from all links. Each is copied once, into the buffer that the store writes from.
// This is a hot path.
//
// Memory bound: the mesh gets an offer only while less than `arrivingBytesMax` is requested or
// waiting to be stored, and an offer yields one piece. Usage therefore exceeds the limit by at most
// one piece, regardless of the number of links and swarms.

import type { Clock, Timer } from "@sampan/env";
import { pieceRange } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import type { MessageOf } from "../wire/messages.ts";
import type { BufferPool } from "./buffer-pool.ts";
import type { ArrivedPiece, InboundTransfer, Peer, PeerSession } from "./peer-session.ts";
import type { TokenBucket } from "./token-bucket.ts";

export const arrivingBytesMax = 64 * 1024 * 1024;

/** Maximum queued offers. Further ones get no response, which the sender tolerates. */
const waitingMax = 1_000;

export interface InboundTransfersDeps {
  readonly buffers: BufferPool;
  readonly limit: TokenBucket;
  /** Called if the peer sends data that was not requested. */
  readonly flooded: (peer: Peer) => void;
}

export class InboundTransfers {
  readonly #clock: Clock;
  readonly #deps: InboundTransfersDeps;
  readonly #waiting: (() => void)[] = [];
  #bytes = 0;
  #timer: Timer | null = null;

  constructor(clock: Clock, deps: InboundTransfersDeps) {
    this.#clock = clock;
    this.#deps = deps;
  }

  /** Bytes requested but not yet stored. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Calls `deliver`, which passes an offer to the mesh, once the memory and rate limits allow. */
  whenRoom(deliver: () => void): void {
    if (this.#waiting.length === 0 && this.#hasRoom()) deliver();
    else if (this.#waiting.length < waitingMax) {
      this.#waiting.push(deliver);
      this.#admit();
    }
  }

  expect(session: PeerSession, piece: PieceIndex): void {
    const before = session.inbound.get(piece);
    if (before !== undefined) this.drop(before);
    const { start, end } = pieceRange(session.swarm.held.bytes, piece);
    const bytes = end - start;
    this.#bytes += bytes;
    session.inbound.set(piece, { session, piece, bytes, received: 0, content: null });
  }

  data(peer: Peer, message: MessageOf<"data">): void {
    const { content, offset } = message;
    this.#deps.limit.spend(content.byteLength);
    const transfer = peer.claims.get(message.channel)?.session?.inbound.get(message.piece);
    if (transfer === undefined || !fits(transfer, offset, content.byteLength)) {
      peer.lateBytes -= content.byteLength;
      if (peer.lateBytes < 0) this.#deps.flooded(peer);
      return;
    }
    transfer.content ??= this.#deps.buffers.take(transfer.bytes);
    transfer.content.set(content, offset);
    transfer.received += content.byteLength;
    if (transfer.received === transfer.bytes) this.#complete(transfer, transfer.content);
  }

  /** Cancels a transfer. Data that still arrives for it is ignored. */
  drop(transfer: InboundTransfer): void {
    const { session, piece, bytes, received, content } = transfer;
    if (session.inbound.get(piece) !== transfer) return;
    session.inbound.delete(piece);
    const { peer } = session;
    peer.lateBytes = Math.min(peer.lateBytes + bytes - received, arrivingBytesMax);
    this.#free(bytes, content);
  }

  /** Frees the buffer of a piece that was stored or discarded. */
  end(arrived: ArrivedPiece): void {
    this.#free(arrived.content.byteLength, arrived.content);
  }

  #complete(transfer: InboundTransfer, content: Uint8Array): void {
    const { session, piece } = transfer;
    session.inbound.delete(piece);
    session.peer.link.send({ type: "got", channel: session.swarm.number, piece });
    session.swarm.receive({ session, piece, content });
  }

  #free(bytes: number, content: Uint8Array | null): void {
    this.#bytes -= bytes;
    if (content !== null) this.#deps.buffers.give(content);
    if (this.#waiting.length > 0) this.#admit();
  }

  #admit(): void {
    while (this.#waiting.length > 0 && this.#hasRoom()) this.#waiting.shift()?.();
    const debtMs = this.#deps.limit.debtMs();
    if (this.#waiting.length === 0 || debtMs === 0 || this.#timer !== null) return;
    this.#timer = this.#clock.timer(debtMs, () => {
      this.#timer = null;
      this.#admit();
    });
  }

  #hasRoom(): boolean {
    return this.#bytes < arrivingBytesMax && this.#deps.limit.debtMs() === 0;
  }
}

/**
 * Data arrives in order, so a part that does not fit belongs to a cancelled attempt. Offset 0
 * restarts the piece, because the earlier parts may have been such leftovers.
 */
function fits(transfer: InboundTransfer, offset: number, bytes: number): boolean {
  if (offset === 0 && transfer.received > 0) {
    transfer.session.peer.lateBytes -= transfer.received;
    transfer.received = 0;
  }
  return offset === transfer.received && bytes > 0 && offset + bytes <= transfer.bytes;
}

// Sends pieces: reads them from the store in blocks and writes them as data frames. This is a hot
// path.
//
// Each link sends two pieces at a time, however many were requested, so that one is read while the
// other is sent. Sixteen interleaved pieces would all finish as late as the last.
//
// Memory bound: one block per active piece, of 1 MiB, or 256 KiB above 16 pieces. The mesh limits
// the number of pieces (`sendingMax`).

import { type Env, errorCode, errorMessage } from "@sampan/env";
import { pieceRange } from "@sampan/oci/model";
import type { MeshEvent, PieceIndex } from "../core/index.ts";
import { dataBytesMax } from "../wire/messages.ts";
import type { BufferPool } from "./buffer-pool.ts";
import type { OutboundTransfer, Peer, PeerSession } from "./peer-session.ts";
import type { TokenBucket } from "./token-bucket.ts";

/** Read size with up to `fewMax` pieces in flight, and with more. */
const blockBytes = { few: 16 * dataBytesMax, many: 4 * dataBytesMax };
const fewMax = 16;

const flowsPerLink = 2;

/** How often a rate-limited transfer checks whether it was stopped. */
const stopPollMs = 200;

export interface OutboundTransfersDeps {
  readonly buffers: BufferPool;
  readonly limit: TokenBucket;
  readonly tell: (event: MeshEvent) => void;
}

export class OutboundTransfers {
  readonly #env: Env;
  readonly #deps: OutboundTransfersDeps;
  #inFlight = 0;

  constructor(env: Env, deps: OutboundTransfersDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  send(session: PeerSession, piece: PieceIndex): void {
    this.stop(session, piece);
    const transfer: OutboundTransfer = { piece, stopped: false };
    session.outbound.set(piece, transfer);
    const { leaving } = session.peer;
    leaving.waiting.push(() => session.swarm.use(this.#send(session, transfer)));
    this.#sendNext(leaving);
  }

  /** Stops immediately. Data not yet passed to the link is not sent. */
  stop(session: PeerSession, piece: PieceIndex): void {
    const transfer = session.outbound.get(piece);
    if (transfer === undefined) return;
    transfer.stopped = true;
    session.outbound.delete(piece);
  }

  #sendNext(leaving: Peer["leaving"]): void {
    if (leaving.flows === flowsPerLink) return;
    const start = leaving.waiting.shift();
    if (start === undefined) return;
    leaving.flows += 1;
    void start().then(() => {
      leaving.flows -= 1;
      this.#sendNext(leaving);
    });
  }

  async #send(session: PeerSession, transfer: OutboundTransfer): Promise<void> {
    if (transfer.stopped) return;
    const { held } = session.swarm;
    const { start, end } = pieceRange(held.bytes, transfer.piece);
    this.#inFlight += 1;
    const bytes = this.#inFlight > fewMax ? blockBytes.many : blockBytes.few;
    const buffer = this.#deps.buffers.take(Math.min(bytes, end - start));
    try {
      session.swarm.sendHash(session, transfer.piece);
      for (let at = start; at < end && !transfer.stopped; at += buffer.byteLength) {
        const block = await held.read(at, Math.min(at + buffer.byteLength, end), buffer);
        await this.#sendBlock(session, transfer, block, at - start);
        if (!transfer.stopped) session.swarm.count("sent", block.byteLength);
      }
    } catch (error) {
      this.#unreadable(session, transfer, error);
    } finally {
      this.#inFlight -= 1;
      this.#deps.buffers.give(buffer);
      if (!transfer.stopped) session.outbound.delete(transfer.piece);
    }
  }

  async #sendBlock(
    session: PeerSession,
    transfer: OutboundTransfer,
    block: Uint8Array,
    blockOffset: number,
  ): Promise<void> {
    const { piece } = transfer;
    const { swarm, peer } = session;
    for (let at = 0; at < block.byteLength && !transfer.stopped; at += dataBytesMax) {
      const content = block.subarray(at, at + dataBytesMax);
      while (this.#deps.limit.debtMs() > 0) {
        await this.#env.clock.sleep(Math.min(this.#deps.limit.debtMs(), stopPollMs));
        if (transfer.stopped) return;
      }
      this.#deps.limit.spend(content.byteLength);
      const offset = blockOffset + at;
      const data = { type: "data", channel: swarm.number, piece, offset, content } as const;
      if (!(await peer.link.sendData(data))) transfer.stopped = true;
    }
  }

  #unreadable(session: PeerSession, transfer: OutboundTransfer, error: unknown): void {
    const { piece } = transfer;
    const { swarm, peer } = session;
    this.#env.log.warn("cannot read a stored piece", {
      digest: swarm.held.digest,
      piece,
      error: errorMessage(error),
    });
    if (errorCode(error) === "corrupt") swarm.lost(piece);
    if (transfer.stopped) return;
    peer.link.send({ type: "abort", channel: swarm.number, piece });
    this.#deps.tell({ type: "cancel", swarm: swarm.number, peer: peer.number, piece });
  }
}

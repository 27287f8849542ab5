// Stores a piece from a peer if its hash matches the signed one, and reports the result to the mesh.
// A piece whose signed hash has not arrived waits for it; PieceRequests accounts for its memory.

import { type Clock, errorCode } from "@sampan/env";
import { pieceRange } from "@sampan/oci/model";
import type { MeshEvent, PeerNumber, PieceIndex } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import type { CompressedPieces } from "../transfer/compressed-pieces.ts";
import type { ReceivedPiece } from "../transfer/receiver.ts";
import type { HashExchange } from "./hash-exchange.ts";
import type { Peer, PeerSession, TransferHost } from "./peer-session.ts";
import type { PieceVerifier } from "./piece-verifier.ts";

/** A piece whose signed hash takes longer than this is discarded and requested again. */
const hashWaitMs = 10_000;

/** After `abort`, the piece is needed again, and its sender is not at fault. */
type WriteResult = "stored" | "unneeded" | "corrupt" | "abort";

interface WriterSwarm extends Pick<TransferHost, "number" | "count" | "keepOpen"> {
  readonly held: HeldBlob;
  readonly verifier: PieceVerifier;
  readonly hashes: HashExchange;
  readonly sessions: ReadonlyMap<PeerNumber, PeerSession>;
}

interface WriterDeps {
  readonly dispatch: (event: MeshEvent) => void;
  readonly compressed: CompressedPieces;
  readonly reenter: (session: PeerSession) => void;
  readonly stored: (piece: PieceIndex, from: PeerNumber) => void;
  readonly failed: (error: unknown) => void;
}

export class PieceWriter {
  readonly #clock: Clock;
  readonly #swarm: WriterSwarm;
  readonly #deps: WriterDeps;
  readonly #writing = new Set<PieceIndex>();
  readonly #waiting: { readonly piece: PieceIndex; readonly wake: () => void }[] = [];
  #isClosed = false;

  constructor(clock: Clock, swarm: WriterSwarm, deps: WriterDeps) {
    this.#clock = clock;
    this.#swarm = swarm;
    this.#deps = deps;
  }

  /** Never rejects: an error of the store goes to `failed`. */
  async fromPeer(peer: Peer, piece: PieceIndex, received: ReceivedPiece): Promise<void> {
    const swarm = this.#swarm;
    const deps = this.#deps;
    const about = { swarm: swarm.number, peer: peer.number, piece };
    const written = this.#verifyAndWrite(piece, received, () => {
      deps.dispatch({ type: "unproved", ...about });
      swarm.hashes.ask([piece]);
    });
    const result = await swarm.keepOpen(written).catch(deps.failed);
    if (result === "corrupt" || result === "abort") deps.dispatch({ type: result, ...about });
    // The piece was acknowledged, so its sender would not offer it again.
    const session = result === "abort" ? swarm.sessions.get(peer.number) : undefined;
    if (session !== undefined) deps.reenter(session);
    if (result !== "stored") return;
    if (received.compressed !== null) deps.compressed.add(swarm, piece, received.compressed);
    swarm.verifier.release(piece);
    const { start, end } = pieceRange(swarm.held.bytes, piece);
    swarm.count(peer.link.role === "supernode" ? "supernode" : "peer", end - start);
    deps.stored(piece, peer.number);
  }

  /** The pieces that are waiting for their hashes. */
  get waiting(): readonly PieceIndex[] {
    return this.#waiting.map(({ piece }) => piece);
  }

  /** Checks the waiting pieces again. Call it when hashes arrive, and periodically. */
  retry(): void {
    for (const { wake } of this.#waiting.splice(0)) wake();
  }

  close(): void {
    this.#isClosed = true;
    this.retry();
  }

  /** Calls `onWait` if the signed hash is missing. Throws the store's errors. */
  async #verifyAndWrite(
    piece: PieceIndex,
    received: ReceivedPiece,
    onWait: () => void,
  ): Promise<WriteResult> {
    const { hash } = received;
    let deadlineMs: number | null = null;
    while (!this.#isClosed && !this.#swarm.held.have.has(piece)) {
      const matches = hash === null || this.#swarm.verifier.matches(piece, hash);
      if (matches !== null) return matches ? await this.#write(piece, received) : "corrupt";
      if (deadlineMs === null) onWait();
      deadlineMs ??= this.#clock.monotonic() + hashWaitMs;
      if (this.#clock.monotonic() > deadlineMs) return "abort";
      await new Promise<void>((wake) => this.#waiting.push({ piece, wake }));
    }
    return "unneeded";
  }

  /** In the store, a second copy of a piece shares the result of the first one's write. */
  async #write(piece: PieceIndex, received: ReceivedPiece): Promise<WriteResult> {
    const isFirst = !this.#writing.has(piece);
    this.#writing.add(piece);
    try {
      await received.write(this.#swarm.held);
      return isFirst ? "stored" : "unneeded";
    } catch (error) {
      if (errorCode(error) === "thread") return "abort";
      throw error;
    } finally {
      this.#writing.delete(piece);
    }
  }
}

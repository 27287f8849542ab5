// Verifies pieces from peers against their signed hashes and stores them. A piece whose hash has
// not arrived waits for it; InboundTransfers accounts for its memory. This is a hot path.
//
// A piece that a supernode sends without a hash is not hashed: TLS authenticates the sender, and
// the whole digest is checked at the end. If a signed hash exists, the piece is always checked. The
// supernode's disk may have corrupted it, and peers would ban this node for forwarding it. An
// on-demand download has no final check, so it always waits for the hash.

import { hash as hashOf } from "node:crypto";
import { type Env, errorMessage } from "@sampan/env";
import type { MeshEvent, PeerNumber, PieceIndex, SwarmNumber } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import type { HashExchange } from "./hash-exchange.ts";
import type { ArrivedPiece } from "./peer-session.ts";
import type { PieceVerifier } from "./piece-verifier.ts";

/** A piece whose signed hash takes longer than this is discarded and requested again. */
const hashWaitMs = 10_000;

export interface IntakeDeps {
  readonly swarm: SwarmNumber;
  readonly held: HeldBlob;
  readonly verifier: PieceVerifier;
  readonly hashExchange: HashExchange;
  readonly isOnDemand: () => boolean;
  readonly tell: (event: MeshEvent) => void;
  readonly use: (work: Promise<void>) => Promise<void>;
  readonly stored: (arrived: ArrivedPiece) => void;
  /** Frees a piece's buffer. */
  readonly end: (arrived: ArrivedPiece) => void;
  /** Called if the piece store fails. */
  readonly failed: (error: unknown) => void;
}

interface UnprovedPiece {
  readonly arrived: ArrivedPiece;
  readonly hash: Uint8Array;
  readonly sinceMs: number;
}

export class Intake {
  readonly #env: Env;
  readonly #deps: IntakeDeps;
  readonly #storing = new Set<PieceIndex>();
  #unproved: UnprovedPiece[] = [];
  #isClosed = false;

  constructor(env: Env, deps: IntakeDeps) {
    this.#env = env;
    this.#deps = deps;
  }

  take(arrived: ArrivedPiece): void {
    const { session, piece, content } = arrived;
    const { verifier } = this.#deps;
    if (!this.#isWanted(piece)) {
      this.#deps.end(arrived);
      return;
    }
    const isTrusted = session.peer.link.role === "supernode" && !this.#deps.isOnDemand();
    if (isTrusted && !verifier.hasHash(piece)) {
      void this.#store(arrived, null);
      return;
    }
    const hash = hashOf("sha256", content, "buffer");
    if (this.#verify(arrived, hash)) return;
    this.#unproved.push({ arrived, hash, sinceMs: this.#env.clock.monotonic() });
    this.#tell("unproved", session.peer.number, piece);
    this.#deps.hashExchange.ask([piece]);
  }

  /** The pieces that are waiting for their hashes. */
  get waiting(): readonly PieceIndex[] {
    return this.#unproved.map(({ arrived }) => arrived.piece);
  }

  /** Verifies the waiting pieces after signed hashes have arrived. */
  verifyWaiting(): void {
    const unproved = this.#unproved;
    this.#unproved = [];
    for (const one of unproved) {
      if (!this.#verify(one.arrived, one.hash)) this.#unproved.push(one);
    }
  }

  /** Discards pieces that waited too long for a hash, as if the peer had aborted them. */
  sweep(): void {
    const oldestMs = this.#env.clock.monotonic() - hashWaitMs;
    const late = this.#unproved.filter(({ sinceMs }) => sinceMs < oldestMs);
    if (late.length === 0) return;
    this.#unproved = this.#unproved.filter(({ sinceMs }) => sinceMs >= oldestMs);
    for (const { arrived } of late) {
      this.#deps.end(arrived);
      this.#tell("abort", arrived.session.peer.number, arrived.piece);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { arrived } of this.#unproved.splice(0)) this.#deps.end(arrived);
  }

  #isWanted(piece: PieceIndex): boolean {
    return !this.#isClosed && !this.#deps.held.have.has(piece) && !this.#storing.has(piece);
  }

  /** Returns false if the signed hash has not arrived. The caller then still owns the piece. */
  #verify(arrived: ArrivedPiece, hash: Uint8Array): boolean {
    const { session, piece } = arrived;
    const { verifier, end } = this.#deps;
    if (!this.#isWanted(piece)) {
      end(arrived);
      return true;
    }
    const matches = verifier.matches(piece, hash);
    if (matches === true) void this.#store(arrived, hash);
    if (matches === false) {
      end(arrived);
      this.#tell("corrupt", session.peer.number, piece);
    }
    return matches !== null;
  }

  async #store(arrived: ArrivedPiece, hash: Uint8Array | null): Promise<void> {
    const { piece, content } = arrived;
    const { held, use, end, stored, failed } = this.#deps;
    this.#storing.add(piece);
    try {
      await use(held.write(piece, content, hash));
    } catch (error) {
      const reason = errorMessage(error);
      this.#env.log.warn("cannot store a piece", { digest: held.digest, piece, reason });
      failed(error);
      return;
    } finally {
      this.#storing.delete(piece);
      end(arrived);
    }
    stored(arrived);
  }

  #tell(type: "unproved" | "corrupt" | "abort", peer: PeerNumber, piece: PieceIndex): void {
    this.#deps.tell({ type, swarm: this.#deps.swarm, peer, piece });
  }
}

// Computes, on request, the hashes of pieces that a supernode stored without one. It hashes one
// piece at a time, so any number of requests uses the memory of one piece.

import { createHash } from "node:crypto";
import { type Env, errorMessage } from "@sampan/env";
import { pieceRange } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";

export class HashQueue {
  readonly #env: Env;
  readonly #held: HeldBlob;
  readonly #found: (piece: PieceIndex) => void;
  readonly #wanted = new Set<PieceIndex>();
  #isRunning = false;

  constructor(env: Env, held: HeldBlob, found: (piece: PieceIndex) => void) {
    this.#env = env;
    this.#held = held;
    this.#found = found;
  }

  /** Resolves when the queue is empty, or immediately if another call is processing it. */
  async want(piece: PieceIndex): Promise<void> {
    this.#wanted.add(piece);
    if (this.#isRunning) return;
    this.#isRunning = true;
    for (const next of this.#wanted) {
      await this.#work(next);
      this.#wanted.delete(next);
    }
    this.#isRunning = false;
  }

  /** Clears the queue. The piece being hashed still completes. */
  stop(): void {
    this.#wanted.clear();
  }

  /** On failure, the requesting peer times out and downloads the piece elsewhere. */
  async #work(piece: PieceIndex): Promise<void> {
    const { bytes, digest } = this.#held;
    const { start, end } = pieceRange(bytes, piece);
    try {
      const content = await this.#held.read(start, end);
      const hash = createHash("sha256").update(content).digest();
      await this.#held.write(piece, content, hash);
      this.#found(piece);
    } catch (error) {
      const reason = errorMessage(error);
      this.#env.log.warn("cannot hash a piece", { digest, piece, reason });
    }
  }
}

// Computes, on request, the hashes of pieces that were stored without one. It hashes one
// piece at a time, so any number of requests uses the memory of one piece.

import { type Env, errorMessage } from "@sampan/env";
import { pieceBytes, pieceRange } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";
import { hashPieces } from "../hashing/hasher.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";

type Blob = Pick<HeldBlob, "digest" | "bytes" | "hasher" | "read" | "write">;

export class HashQueue {
  readonly #env: Env;
  readonly #held: Blob;
  readonly #found: (piece: PieceIndex) => void;
  readonly #wanted = new Set<PieceIndex>();
  #running: Promise<void> | null = null;

  constructor(env: Env, held: Blob, found: (piece: PieceIndex) => void) {
    this.#env = env;
    this.#held = held;
    this.#found = found;
  }

  /** Resolves when the queue is empty. */
  want(piece: PieceIndex): Promise<void> {
    this.#wanted.add(piece);
    this.#running ??= this.#run();
    return this.#running;
  }

  /** Clears the queue. The piece being hashed still completes. */
  stop(): void {
    this.#wanted.clear();
  }

  async #run(): Promise<void> {
    const buffer = Buffer.allocUnsafe(pieceBytes(this.#held.bytes));
    for (const piece of this.#wanted) {
      await this.#hash(piece, buffer);
      this.#wanted.delete(piece);
    }
    this.#running = null;
  }

  /** On failure, the requesting peer times out and downloads the piece elsewhere. */
  async #hash(piece: PieceIndex, buffer: Buffer): Promise<void> {
    const { bytes, digest } = this.#held;
    const { start, end } = pieceRange(bytes, piece);
    try {
      const content = await this.#held.read(start, end, buffer);
      const hash = await hashPieces(this.#held, content);
      await this.#held.write(piece, content, hash);
      this.#found(piece);
    } catch (error) {
      const reason = errorMessage(error);
      this.#env.log.warn("cannot hash a piece", { digest, piece, reason });
    }
  }
}

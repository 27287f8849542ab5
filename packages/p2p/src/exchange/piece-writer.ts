// Compares the hash of a received piece with the signed one, and has the piece written if they match.
// A piece whose signed hash has not arrived waits for it; PieceRequests accounts for its memory.

import { type Clock, errorCode } from "@sampan/env";
import type { PieceIndex } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import type { ReceivedPiece } from "../transfer/receiver.ts";
import type { PieceVerifier } from "./piece-verifier.ts";

/** A piece whose signed hash takes longer than this is discarded and requested again. */
const hashWaitMs = 10_000;

/** After `abort`, the piece is needed again, and its sender is not at fault. */
export type WriteResult = "stored" | "unneeded" | "corrupt" | "abort";

export class PieceWriter {
  readonly #clock: Clock;
  readonly #held: HeldBlob;
  readonly #verifier: PieceVerifier;
  readonly #writing = new Set<PieceIndex>();
  readonly #waiting: { readonly piece: PieceIndex; readonly wake: () => void }[] = [];
  #isClosed = false;

  constructor(clock: Clock, held: HeldBlob, verifier: PieceVerifier) {
    this.#clock = clock;
    this.#held = held;
    this.#verifier = verifier;
  }

  /** Calls `onWait` if the signed hash is missing. Throws the store's errors. */
  async write(
    piece: PieceIndex,
    received: ReceivedPiece,
    onWait: () => void,
  ): Promise<WriteResult> {
    const { hash } = received;
    let deadlineMs: number | null = null;
    while (!this.#isClosed && !this.#held.have.has(piece)) {
      const matches = hash === null || this.#verifier.matches(piece, hash);
      if (matches !== null) return matches ? await this.#write(piece, received) : "corrupt";
      if (deadlineMs === null) onWait();
      deadlineMs ??= this.#clock.monotonic() + hashWaitMs;
      if (this.#clock.monotonic() > deadlineMs) return "abort";
      await new Promise<void>((wake) => this.#waiting.push({ piece, wake }));
    }
    return "unneeded";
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

  /** In the store, a second copy of a piece shares the result of the first one's write. */
  async #write(piece: PieceIndex, received: ReceivedPiece): Promise<WriteResult> {
    const isFirst = !this.#writing.has(piece);
    this.#writing.add(piece);
    try {
      await received.write(this.#held);
      return isFirst ? "stored" : "unneeded";
    } catch (error) {
      if (errorCode(error) === "thread") return "abort";
      throw error;
    } finally {
      this.#writing.delete(piece);
    }
  }
}

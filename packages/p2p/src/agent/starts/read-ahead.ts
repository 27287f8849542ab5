// Fetches the pieces of recorded starts before their readers ask for them. All layers share one small
// window, which stands still while a client waits for anything else.

import { type ByteRange, type Digest, pieceBytes, pieceIndexAt } from "@sampan/oci/model";

/** A read that the record did not foresee shares the link with at most this much, or one piece. */
const windowBytes = 512 * 1024;

export interface OpenLayer {
  readonly digest: Digest;
  readonly bytes: number;
  has(piece: number): boolean;
  /** Downloads a piece. Rejects if the signal aborts first. */
  fetch(piece: number, signal: AbortSignal): Promise<void>;
}

export class ReadAhead {
  /** The pieces that have been asked for, by layer. */
  readonly #asked = new Map<Digest, Set<number>>();
  #unforeseenReads = 0;
  #bytesInFlight = 0;
  readonly #sleepers: (() => void)[] = [];

  /** Notes a client's read. The caller calls the result when it has ended. */
  noteRead(digest: Digest, bytes: number, ranges: readonly ByteRange[]): () => void {
    const asked = this.#asked.get(digest);
    const isForeseen = ({ start, end }: ByteRange): boolean => {
      const last = pieceIndexAt(bytes, end - 1);
      for (let piece = pieceIndexAt(bytes, start); piece <= last; piece++) {
        if (!asked?.has(piece)) return false;
      }
      return true;
    };
    if (ranges.every(isForeseen)) return () => undefined;
    this.#unforeseenReads++;
    return () => {
      this.#unforeseenReads--;
      this.#wake();
    };
  }

  /** Resolves when the pieces are stored or the signal has aborted. Rejects if one fails. */
  async fetch(layer: OpenLayer, pieces: readonly number[], signal: AbortSignal): Promise<void> {
    if (this.#asked.has(layer.digest)) return;
    const asked = new Set<number>();
    this.#asked.set(layer.digest, asked);
    const bytes = pieceBytes(layer.bytes);
    const fetches: Promise<void>[] = [];
    const failures: unknown[] = [];
    const wake = (): void => this.#wake();
    signal.addEventListener("abort", wake);
    for (const piece of pieces) {
      while (!signal.aborted && !layer.has(piece) && !this.#hasRoom(bytes)) {
        await new Promise<void>((resolve) => this.#sleepers.push(resolve));
      }
      if (signal.aborted || failures.length > 0) break;
      asked.add(piece);
      if (layer.has(piece)) continue;
      this.#bytesInFlight += bytes;
      const fetch = layer.fetch(piece, signal).catch((error: unknown) => void failures.push(error));
      fetches.push(
        fetch.then(() => {
          this.#bytesInFlight -= bytes;
          this.#wake();
        }),
      );
    }
    await Promise.all(fetches);
    signal.removeEventListener("abort", wake);
    this.#asked.delete(layer.digest);
    if (failures.length > 0 && !signal.aborted) throw failures[0];
  }

  #hasRoom(bytes: number): boolean {
    if (this.#unforeseenReads > 0) return false;
    return this.#bytesInFlight === 0 || this.#bytesInFlight + bytes <= windowBytes;
  }

  #wake(): void {
    for (const wake of this.#sleepers.splice(0)) wake();
  }
}

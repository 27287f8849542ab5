// Keeps the compressed form of recent pieces in memory. A node relays a piece as it received it, so
// normally only the first sender in a swarm compresses it.

import type { Clock } from "@sampan/env";
import { Semaphore, SingleFlight } from "@sampan/env/async";
import { pieceRange } from "@sampan/oci/model";
import type { PieceIndex, SwarmNumber } from "../core/index.ts";
import type { HeldBlob } from "../pieces/piece-store.ts";
import type { Codec } from "../wire/features.ts";
import { type CompressedPiece, compress } from "./codecs.ts";

/** Above this size, the oldest pieces are evicted. */
export const compressedBytesMax = 48 * 1024 * 1024;
export const compressedAgeMsMax = 30_000;
/** Further jobs wait, which leaves half of the thread pool to the disk. */
const jobsMax = 2;
/** While this much waits, compression limits the node, and further pieces are sent as they are. */
const queuedBytesMax = 16 * 1024 * 1024;

export interface SharedBlob {
  readonly number: SwarmNumber;
  readonly held: Pick<HeldBlob, "bytes" | "read">;
}

interface Entry {
  /** Null if the piece does not shrink. */
  readonly content: Uint8Array | null;
  readonly addedMs: number;
}

export class CompressedPieces {
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();
  readonly #jobs = new SingleFlight<string, Uint8Array | null>();
  readonly #slots = new Semaphore(jobsMax);
  #bytes = 0;
  #queuedBytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isBusy(): boolean {
    return this.#queuedBytes >= queuedBytesMax;
  }

  /** Returns null if the piece does not shrink, and undefined if it is not cached. */
  get(blob: SharedBlob, piece: PieceIndex, codec: Codec): Uint8Array | null | undefined {
    return this.#entries.get(keyOf(blob, piece, codec))?.content;
  }

  /** Caches the form in which a piece arrived. The piece must have been verified. */
  add(blob: SharedBlob, piece: PieceIndex, { codec, content }: CompressedPiece): void {
    this.#set(keyOf(blob, piece, codec), content);
  }

  /** Compresses and caches a stored piece. Returns null if it does not shrink. */
  compress(blob: SharedBlob, piece: PieceIndex, codec: Codec): Promise<Uint8Array | null> {
    return this.#jobs.run(keyOf(blob, piece, codec), () => this.#compress(blob, piece, codec));
  }

  evict(): void {
    const oldestMs = this.#clock.monotonic() - compressedAgeMsMax;
    for (const [key, { content, addedMs }] of this.#entries) {
      if (this.#bytes <= compressedBytesMax && addedMs >= oldestMs) return;
      this.#entries.delete(key);
      this.#bytes -= content?.length ?? 0;
    }
  }

  async #compress(blob: SharedBlob, piece: PieceIndex, codec: Codec): Promise<Uint8Array | null> {
    const key = keyOf(blob, piece, codec);
    const { start, end } = pieceRange(blob.held.bytes, piece);
    this.#queuedBytes += end - start;
    await this.#slots.acquire();
    try {
      const content = await compress(codec, await blob.held.read(start, end));
      this.#set(key, content);
      return content;
    } finally {
      this.#queuedBytes -= end - start;
      this.#slots.release();
    }
  }

  #set(key: string, content: Uint8Array | null): void {
    if (this.#entries.has(key)) return;
    this.#entries.set(key, { content, addedMs: this.#clock.monotonic() });
    this.#bytes += content?.length ?? 0;
    this.evict();
  }
}

/** Swarm numbers are never reused, so the pieces of a revoked blob are never found again. */
function keyOf(blob: SharedBlob, piece: PieceIndex, codec: Codec): string {
  return `${blob.number} ${piece} ${codec}`;
}

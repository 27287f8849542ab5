// Decides whether a piece is sent compressed, and counts the outcomes.

import type { Counter, Metrics } from "@sampan/env";
import type { PieceIndex } from "../core/index.ts";
import type { Codec } from "../wire/features.ts";
import { looksCompressible } from "./codecs.ts";
import type { CompressedPieces, SharedBlob } from "./compressed-pieces.ts";

/** Why a piece is sent as it is. */
export type PlainReason = "incompressible" | "fast_link" | "busy";

interface Candidate {
  readonly blob: SharedBlob;
  readonly piece: PieceIndex;
  /** The compression that the receiver asked for. */
  readonly codec: Codec | null;
}

export class Compression {
  readonly #cache: CompressedPieces;
  readonly #outcomes: Counter;
  readonly #saved: Counter;

  constructor(metrics: Metrics, cache: CompressedPieces) {
    this.#cache = cache;
    this.#outcomes = metrics.counter("sampan_pieces_compression_bytes_total", {
      help: "Uncompressed size of the pieces sent on links that support compression, by outcome.",
      labels: ["outcome"],
    });
    this.#saved = metrics.counter("sampan_pieces_compression_saved_bytes_total", {
      help: "Bytes that compression removed from the pieces sent to other nodes.",
    });
  }

  /** Returns the compressed piece, or why there is none. `sample` reads the start of the piece. */
  async apply(
    { blob, piece, codec }: Candidate,
    sample: () => Promise<Uint8Array>,
  ): Promise<Uint8Array | PlainReason> {
    if (codec === null) return "fast_link";
    const cached = this.#cache.get(blob, piece, codec);
    if (cached !== undefined) return cached ?? "incompressible";
    if (!looksCompressible(await sample())) return "incompressible";
    if (this.#cache.isBusy) return "busy";
    return (await this.#cache.compress(blob, piece, codec)) ?? "incompressible";
  }

  countPlain(outcome: PlainReason, bytes: number): void {
    this.#outcomes.add(bytes, { outcome });
  }

  countCompressed(bytes: number, wireBytes: number): void {
    this.#outcomes.add(bytes, { outcome: "compressed" });
    this.#saved.add(bytes - wireBytes);
  }
}

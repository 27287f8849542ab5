// Splits a byte stream into a blob's pieces. This is a hot path.

import { IoError } from "@sampan/env";
import { pieceRange } from "@sampan/oci/model";
import type { PieceIndex } from "../core/index.ts";

export interface PieceRun {
  /** The size of the blob. */
  readonly bytes: number;
  readonly first: PieceIndex;
  readonly count: number;
  /** Called with each chunk but the last, once it has been copied. */
  readonly onChunk?: (chunk: Uint8Array) => void;
}

/** Passes the pieces to `take` in order. `chunks` must start at the first piece's first byte. */
export async function cutIntoPieces(
  chunks: AsyncIterable<Uint8Array>,
  run: PieceRun,
  take: (piece: PieceIndex, content: Uint8Array) => Promise<void>,
): Promise<void> {
  const rangeOf = (piece: PieceIndex) => pieceRange(run.bytes, piece);
  const pieceBytes = rangeOf(run.first).end - rangeOf(run.first).start;
  const buffer = Buffer.allocUnsafe(pieceBytes);
  let piece = run.first;
  let filled = 0;
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length; ) {
      const { start, end } = rangeOf(piece);
      const part = chunk.subarray(at, at + (end - start) - filled);
      buffer.set(part, filled);
      at += part.length;
      filled += part.length;
      if (filled < end - start) continue;
      await take(piece, buffer.subarray(0, filled));
      piece++;
      filled = 0;
      if (piece === run.first + run.count) return;
    }
    run.onChunk?.(chunk);
  }
  throw new IoError("interrupted", `the upstream response ended in the middle of piece ${piece}`);
}

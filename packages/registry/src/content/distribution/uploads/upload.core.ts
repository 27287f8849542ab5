// The pure rules of uploads: whether a chunk is accepted, and when an upload is abandoned. The
// handlers check a chunk before reading its first byte and again after its last. The protocol is
// that of the OCI distribution-spec, "Pushing a blob in chunks".

import { type DistributionError, parseChunkRange } from "@sampan/oci/model";

/** The maximum blob size, which also bounds the disk space that one upload can use. */
export const blobBytesMax = 1024 ** 4;

/** The advertised minimum size of a chunk other than the last. Smaller chunks are accepted too. */
export const chunkBytesMin = 64 * 1024;

export interface ChunkOffer {
  /** The `Content-Range` header, or null. */
  readonly contentRange: string | null;
  /** Null for a chunked body of unknown length. */
  readonly contentLength: number | null;
  /** Bytes that the upload holds already. */
  readonly stored: number;
}

export type ChunkDecision =
  | {
      readonly type: "accept";
      /** The exact size that the body must have, or null if any size is allowed. */
      readonly bytesExpected: number | null;
      /** The maximum size of the body. */
      readonly bytesMax: number;
    }
  | ChunkRefusal;

export interface ChunkRefusal {
  readonly type: "refuse";
  readonly error: DistributionError;
  readonly message: string;
}

export function decideChunk(offer: ChunkOffer): ChunkDecision {
  const room = blobBytesMax - offer.stored;
  const { contentRange, contentLength } = offer;
  const range = contentRange === null ? null : parseChunkRange(contentRange);
  if (range !== null && !range.ok) {
    return refuse("upload-invalid", "Content-Range must have the form <first>-<last>");
  }
  if (range !== null && range.value.start !== offer.stored) {
    return refuse(
      "chunk-out-of-order",
      `the chunk starts at offset ${range.value.start}, but the upload has ${offer.stored} bytes`,
    );
  }
  const ranged = range === null ? null : range.value.end - range.value.start;
  if (ranged !== null && contentLength !== null && ranged !== contentLength) {
    return refuse(
      "size-invalid",
      `Content-Range covers ${ranged} bytes, but Content-Length is ${contentLength}`,
    );
  }
  const bytesExpected = ranged ?? contentLength;
  if ((bytesExpected ?? 0) > room) return tooLarge();
  // A chunked body could continue past its range, and the excess must not be stored.
  return { type: "accept", bytesExpected, bytesMax: bytesExpected ?? room };
}

/** Checks the size of the received body. Returns the error, or null. */
export function decideReceived(
  bytesExpected: number | null,
  bytesReceived: number,
): ChunkRefusal | null {
  if (bytesExpected === null || bytesExpected === bytesReceived) return null;
  return refuse("size-invalid", `expected ${bytesExpected} bytes, but received ${bytesReceived}`);
}

/**
 * Returns the error for a body that exceeded the decision's `bytesMax`, given its `bytesExpected`.
 */
export function decideTooMuch(bytesExpected: number | null): ChunkRefusal {
  if (bytesExpected === null) return tooLarge();
  return refuse("size-invalid", `expected ${bytesExpected} bytes, but received more`);
}

function tooLarge(): ChunkRefusal {
  return refuse("size-invalid", `a blob must have at most ${blobBytesMax} bytes`);
}

function refuse(error: DistributionError, message: string): ChunkRefusal {
  return { type: "refuse", error, message };
}

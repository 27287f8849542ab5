// Copies the missing pieces of a layer from a neighbour. No signed hash covers them, so they wait in a
// separate cache entry until the digest is verified. A wrong byte thus never reaches a client or the
// layer's own entry, even after a crash.

import { IoError } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { digestAlgorithm, pieceBytes, pieceRange } from "@sampan/oci/model";
import type { PieceIndex } from "../../core/index.ts";
import type { Membership } from "../../exchange/exchange.ts";
import { hasherOf } from "../../hashing/hasher.ts";
import type { HeldBlob } from "../../pieces/piece-store.ts";
import { holderLimits } from "../../wire/holder-messages.ts";
import type { Link } from "../../wire/link.ts";
import type { Downloads } from "../downloads/downloads.ts";
import type { NeighbourRequests } from "./neighbour-requests.ts";

export interface LayerCopyDeps {
  readonly requests: NeighbourRequests;
  readonly downloads: Downloads;
}

export interface LayerCopy {
  readonly from: Link;
  readonly membership: Membership;
  /** Called for each piece that is hashed or stored. */
  readonly onProgress: (bytes: number) => void;
}

const readAheadBytes = 1024 * 1024;

/** Returns false on a digest mismatch. Throws IoError `interrupted`, or the piece store's error. */
export async function copyLayer(
  deps: LayerCopyDeps,
  copy: LayerCopy,
  signal: AbortSignal,
): Promise<boolean> {
  const { membership } = copy;
  const { bytes, digest, have } = membership.held;
  const piecesAhead = Math.ceil(readAheadBytes / pieceBytes(bytes));
  const unverified = await deps.downloads.openScratch(bytes);
  try {
    const digester = hasherOf(unverified).digester(digestAlgorithm(digest));
    const requested = new Map<PieceIndex, Promise<Uint8Array | null>>();
    for (let piece = 0, next = 0; piece < have.length; piece++) {
      for (; next <= piece + piecesAhead && next < have.length; next++) {
        if (!have.has(next)) requested.set(next, requestPiece(deps, copy, next, signal));
      }
      const content = await unlessAborted(
        requested.get(piece) ?? readPiece(membership.held, piece),
        signal,
      );
      if (content === null)
        throw new IoError("interrupted", `the neighbour did not send piece ${piece}`);
      await digester.update(content);
      if (requested.delete(piece)) await unverified.write(piece, content, null);
      copy.onProgress(content.length);
    }
    if (digester.finish() !== digest) return false;
    for (const piece of unverified.have) {
      const content = await readPiece(unverified, piece);
      membership.count?.("peer", content.length);
      await membership.fromSource(piece, content, true);
      copy.onProgress(content.length);
    }
    return true;
  } finally {
    unverified.forget();
    unverified.release();
  }
}

function readPiece(held: HeldBlob, piece: PieceIndex): Promise<Uint8Array> {
  const { start, end } = pieceRange(held.bytes, piece);
  return held.read(start, end);
}

async function requestPiece(
  { requests }: LayerCopyDeps,
  { from, membership }: LayerCopy,
  piece: PieceIndex,
  signal: AbortSignal,
): Promise<Uint8Array | null> {
  const { bytes, digest } = membership.held;
  const range = pieceRange(bytes, piece);
  const reads: Promise<Uint8Array | null>[] = [];
  for (let start = range.start; start < range.end; start += holderLimits.partBytesMax) {
    const end = Math.min(start + holderLimits.partBytesMax, range.end);
    reads.push(requests.read(from, { digest, bytes, start, end }, signal));
  }
  const parts = await Promise.all(reads);
  return parts.every((part) => part !== null) ? Buffer.concat(parts) : null;
}

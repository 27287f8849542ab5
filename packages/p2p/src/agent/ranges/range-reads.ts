// Decides what a read makes this node download. Lazy snapshotters and podman's partial pulls read closed
// ranges of a layer, from two bytes to most of it, and get only those pieces. Ordinary pulls read all of
// it, or an open-ended range, and download the whole blob.

import { type Clock, IoError } from "@sampan/env";
import { type ByteRange, pieceIndexAt } from "@sampan/oci/model";
import type { PieceRun } from "../../core/index.ts";
import { piecesOf } from "../../core/runs.ts";
import type { Membership } from "../../exchange/exchange.ts";
import { isFileId } from "../../wire/file-id.ts";
import { follow } from "../signals.ts";

const MiB = 1024 * 1024;
/** Once more than this fraction of a layer is needed, the rest is downloaded, and its digest checked. */
export const layerShareMax = 0.75;
/** A smaller file is always downloaded whole, and a larger range downloads its file whole. */
const largeBytes = 8 * MiB;
/** The ranges of a file are usually the parts of a parallel download, so its limit is lower. */
const fileShareMax = 0.25;
/** A range up to this size takes priority even while other readers download the whole blob. */
const urgentBytesMax = MiB;

export interface RangeRead {
  readonly range: ByteRange;
  /** True for `bytes=N-`, with which runtimes resume a pull or read in parallel, and for Ollama's ranges. */
  readonly isOpenEnded?: boolean;
}

export interface ReadPlan {
  /** Null if the reader needs the whole blob. */
  readonly part: RangeRead | null;
  /** Without a supernode's signed hashes, only the whole digest can verify a piece. */
  readonly hasTicket: boolean;
  /** The number of readers of the blob, including this one. */
  readonly readers: number;
}

/** Returns the only pieces that a read needs, or null if it downloads the whole layer or is of a file. */
export function lazyRun(
  { bytes, digest }: Pick<Membership["held"], "bytes" | "digest">,
  part: RangeRead | undefined,
): PieceRun | null {
  if (part === undefined || part.isOpenEnded === true || isFileId(digest)) return null;
  const rangeBytes = part.range.end - part.range.start;
  return rangeBytes > 0 && rangeBytes < bytes ? runOf(bytes, part.range) : null;
}

export function isMostlyNeeded({ held: { have }, pendingPieces }: Membership): boolean {
  return have.count + pendingPieces > have.length * layerShareMax;
}

/** Plans a read of a file, or of a layer that is downloaded whole. */
export function planRead(membership: Membership, { part, hasTicket, readers }: ReadPlan): void {
  const { bytes, digest, have } = membership.held;
  if (part === null || part.range.start === part.range.end || bytes < largeBytes) {
    membership.wantAll();
    return;
  }
  const { start, end } = part.range;
  const run = runOf(bytes, part.range);
  const isSmall = part.isOpenEnded !== true && end - start < largeBytes;
  const isSparse = have.count + run.count <= have.length * fileShareMax;
  if (isFileId(digest) && hasTicket && isSmall && isSparse) {
    membership.wantOnly(run);
    return;
  }
  membership.wantAll();
  // The parts of a parallel pull are used in order, so priority would only split the source read.
  const isUrgent = readers === 1 || (isSmall && end - start <= urgentBytesMax);
  if (start > 0 && isUrgent) membership.wantFirst(run);
}

export interface Verification {
  readonly range: ByteRange;
  /** 0 if no signed hashes can arrive. */
  readonly timeoutMs: number;
}

/**
 * A read of a range does not wait for the whole digest, so its cached pieces must first
 * match their signed hashes. Throws IoError `stalled` after `timeoutMs`, or `digest-mismatch` on a mismatch.
 */
export async function verifyCached(
  clock: Clock,
  membership: Membership,
  { range, timeoutMs }: Verification,
  signal: AbortSignal,
): Promise<void> {
  const pieces = piecesOf(runOf(membership.held.bytes, range)).filter((piece) =>
    membership.isWithheld(piece),
  );
  if (pieces.length === 0) return;
  const giveUp = new AbortController();
  const following = follow(giveUp, signal);
  const timer = clock.timer(timeoutMs, () => {
    const message = `no signed hashes for the cached pieces arrived within ${timeoutMs} ms`;
    giveUp.abort(new IoError("stalled", message));
  });
  try {
    for (const first of pieces) await membership.confirm({ first, count: 1 }, giveUp.signal);
  } finally {
    timer.cancel();
    following.stop();
  }
}

export function runOf(bytes: number, { start, end }: ByteRange): PieceRun {
  const first = pieceIndexAt(bytes, start);
  return { first, count: pieceIndexAt(bytes, end - 1) - first + 1 };
}

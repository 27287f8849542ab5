// Decides what a read makes this node download. Lazy snapshotters (eStargz, SOCI, Nydus) read small
// parts of large layers and get only those pieces. Any other read downloads the whole blob.

import { type Clock, IoError } from "@sampan/env";
import { type ByteRange, pieceIndexAt } from "@sampan/oci/model";
import type { PieceRun } from "../core/index.ts";
import type { Membership } from "../exchange/exchange.ts";
import { follow } from "./signals.ts";

const MiB = 1024 * 1024;
/** A smaller blob is always downloaded whole, and a larger range downloads its blob whole. */
const largeBytes = 8 * MiB;
/** Once more than this fraction of the pieces is needed, the rest is downloaded too. */
const onDemandShareMax = 0.25;
/** A range up to this size takes priority even while other readers download the whole blob. */
const urgentBytesMax = MiB;

export interface RangeRead {
  readonly range: ByteRange;
  /** True for `bytes=N-`, which runtimes send to resume a pull or to read it in parallel. */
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

export function planRead(membership: Membership, { part, hasTicket, readers }: ReadPlan): void {
  const { bytes, have } = membership.held;
  if (part === null || part.range.start === part.range.end || bytes < largeBytes) {
    membership.wantAll();
    return;
  }
  const { start, end } = part.range;
  const run = runOf(bytes, part.range);
  const isSmall = part.isOpenEnded !== true && end - start < largeBytes;
  const isSparse = have.count + run.count <= have.length * onDemandShareMax;
  if (hasTicket && isSmall && isSparse) {
    membership.wantOnly(run);
    return;
  }
  membership.wantAll();
  // The parts of a parallel pull are used in order, so priority would only split the source read.
  const isUrgent = readers === 1 || (isSmall && end - start <= urgentBytesMax);
  if (start > 0 && isUrgent) membership.wantFirst(run);
}

/**
 * An on-demand download never checks the whole digest, so cached pieces of the range must first
 * match their signed hashes. Throws IoError `stalled` after `timeoutMs`, or `spoilt` on a mismatch.
 */
export async function verifyCached(
  clock: Clock,
  membership: Membership,
  { range, timeoutMs }: { readonly range: ByteRange; readonly timeoutMs: number },
  signal: AbortSignal,
): Promise<void> {
  if (!membership.isOnDemand) return;
  const giveUp = new AbortController();
  const following = follow(giveUp, signal);
  const timer = clock.timer(timeoutMs, () => {
    const message = `no signed hashes for the cached pieces arrived within ${timeoutMs} ms`;
    giveUp.abort(new IoError("stalled", message));
  });
  try {
    await membership.confirm(runOf(membership.held.bytes, range), giveUp.signal);
  } finally {
    timer.cancel();
    following.stop();
  }
}

function runOf(bytes: number, { start, end }: ByteRange): PieceRun {
  const first = pieceIndexAt(bytes, start);
  return { first, count: pieceIndexAt(bytes, end - 1) - first + 1 };
}

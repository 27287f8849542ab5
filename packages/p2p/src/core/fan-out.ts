// Decides how many pieces to have in flight. No node sees the load of the others, so it takes many
// flows to keep links full: in simulation, sixteen each way leave 1% idle, eight 7% and four 13%. A
// node with few pieces uses few flows, so that each piece arrives and is forwarded sooner.

import type { Ms } from "./mesh.ts";

/** Enough flows to keep a link full regardless of other nodes. */
export const flowsFull = 16;
/** The minimum number of flows, which keeps the link busy between two pieces. */
const flowsFirst = 2;
/** One more flow is allowed for each this many pieces. */
const piecesPerFlow = 2;

/** Returns the flow limit for a node with `pieces` pieces and `width` times the usual bandwidth. */
export function flowsFor(pieces: number, width = 1): number {
  return Math.min(flowsFirst * width + pieces / piecesPerFlow, flowsFull * width);
}

/** Links change, so after this much idle time the best piece time is multiplied by `fading`. */
const idleResetMs = 10_000;
const fading = 1.5;
/** The fastest piece shared the link with one other. */
const firstShare = 1 / flowsFirst;
/** Weight of a new sample in the moving average of the throughput. */
const sampleShare = 1 / 8;

/** A sent piece, with the number of bytes that had been delivered when it was sent. */
export interface SentPiece {
  readonly bytes: number;
  readonly sentAt: Ms;
  readonly finishedBefore: number;
}

/**
 * Estimates how many typical neighbours a supernode's uplink can feed at once: the throughput times
 * the best transfer time of a piece, in pieces. BBR (Cardwell et al. 2016) estimates path capacity
 * the same way. A 4 Gbit/s uplink serving 200 Mbit/s nodes reaches ten within 100 ms, and an
 * ordinary uplink stays at one, without any setting.
 */
export class FanOut {
  #finishedBytes = 0;
  #finishedAt: Ms = 0;
  /** Recent throughput in bytes per millisecond. */
  #throughput = 0;
  /** Milliseconds per byte of the fastest recent piece. */
  #byteMs = Number.POSITIVE_INFINITY;

  get width(): number {
    return this.#throughput === 0 ? 1 : Math.max(1, this.#throughput * this.#byteMs * firstShare);
  }

  /** Returns the time that the uplink needs for these bytes, or 0 before the first sample. */
  durationOf(bytes: number): Ms {
    return this.#throughput === 0 ? 0 : bytes / this.#throughput;
  }

  /** Bytes delivered so far. The caller records this with each piece that it sends. */
  get finishedBytes(): number {
    return this.#finishedBytes;
  }

  finished({ sentAt, finishedBefore, bytes }: SentPiece, now: Ms): void {
    this.#finishedBytes += bytes;
    if (sentAt - this.#finishedAt > idleResetMs) this.#byteMs *= fading;
    this.#finishedAt = now;
    const tookMs = Math.max(1, now - sentAt);
    const sample = (this.#finishedBytes - finishedBefore) / tookMs;
    this.#throughput += (sample - this.#throughput) * (this.#throughput === 0 ? 1 : sampleShare);
    this.#byteMs = Math.min(this.#byteMs, tookMs / bytes);
  }
}

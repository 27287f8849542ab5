// Ends a reader's wait if its download makes no progress.

import { type Clock, IoError } from "@sampan/env";
import { type BlobState, isCopyingSegments } from "../../core/blob-state.ts";
import type { Membership } from "../../exchange/exchange.ts";
import { sourceWaitMs } from "../../wire/messages.ts";
import { follow } from "../signals.ts";

/** Interval between stall checks. */
export const stallCheckMs = 500;
/** The stall timeout is this many times longer if other agents are receiving pieces. */
const busySwarmFactor = 3;

interface Watched {
  readonly membership: Membership;
  readonly state: BlobState;
  readonly receivedBytes: number;
}

export class StallWatch {
  readonly #clock: Clock;
  readonly #download: Watched;
  /** How often a supernode has reported that the list is getting nearer. */
  #listSteps = 0;
  /** How often a supernode has reported that it is waiting for the source. */
  #sourceWaits = 0;
  /** A snapshotter hangs up and asks again before the stall timeout, so the next wait continues the last. */
  #stall = { received: 0, ms: 0 };

  constructor(clock: Clock, download: Watched) {
    this.#clock = clock;
    this.#download = download;
  }

  noteSourceWait(): void {
    this.#sourceWaits++;
  }

  noteListStep(): void {
    this.#listSteps++;
  }

  get #progress(): number {
    return this.#download.receivedBytes + this.#listSteps;
  }

  /**
   * The arrival of any piece resets the stall timeout, and so does a step towards the list. A supernode that
   * is waiting for the source does so for up to `sourceWaitMs`.
   */
  async unlessStalled(
    wait: (signal: AbortSignal) => Promise<void>,
    stallMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const clock = this.#clock;
    const giveUp = new AbortController();
    const following = follow(giveUp, signal);
    let received = this.#progress;
    // Counting checks leaves out the time in which this process did not run.
    const isPartial = this.#download.state.phase.type === "ranges";
    let stalledMs = isPartial && this.#stall.received === received ? this.#stall.ms : 0;
    let excused = { ms: 0, waits: this.#sourceWaits };
    let peerPieces = Number.POSITIVE_INFINITY;
    const check = (): void => {
      stalledMs = this.#progress === received ? stalledMs + stallCheckMs : 0;
      // Segments have their own timeouts.
      if (isCopyingSegments(this.#download.state)) stalledMs = 0;
      received = this.#progress;
      if (stalledMs === 0 || excused.waits !== this.#sourceWaits) {
        excused = { ms: Math.min(stalledMs, sourceWaitMs - stallMs), waits: this.#sourceWaits };
      }
      if (stalledMs <= stallMs / 2) peerPieces = this.#peerPieces;
      const ownMs = this.#peerPieces > peerPieces ? busySwarmFactor * stallMs : stallMs;
      const limitMs = excused.ms + ownMs;
      if (stalledMs < limitMs) timer = clock.timer(stallCheckMs, check);
      else {
        const message = `download stalled: no data received for ${limitMs} ms`;
        giveUp.abort(new IoError("stalled", message));
      }
    };
    let timer = clock.timer(stallCheckMs, check);
    try {
      await wait(giveUp.signal);
    } finally {
      this.#stall = { received, ms: Math.max(stalledMs - excused.ms, 0) };
      timer.cancel();
      following.stop();
    }
  }

  /** The sum of the pieces that the neighbouring agents have announced. */
  get #peerPieces(): number {
    let pieces = 0;
    for (const { link, have } of this.#download.membership.neighbours()) {
      if (link.role === "agent") pieces += have.count;
    }
    return pieces;
  }
}

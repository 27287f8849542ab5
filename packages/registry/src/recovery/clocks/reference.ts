// Compares this registry's clock with that of a database or a blob store.
//
// Such a service may run on the same host and share a wrong clock. So it confirms only the leaps
// through which its own clock was seen to run evenly, unless it is known to be elsewhere.

import {
  type Clock,
  type Leap,
  timesAgree,
  totalLeapMs,
  trustedTime,
  withCorrection,
} from "@sampan/env";

export interface ReferenceClock {
  readonly name: string;
  /** It cannot be this host's clock. */
  readonly isSeparate: boolean;
  /** Returns its time, or null if that is unknown. */
  read(): Promise<number | null>;
}

/** A slower reply says too little about the time. */
const replyMsMax = 10_000;

export class ReferenceWatch {
  readonly reference: ReferenceClock;
  /** How far it was ahead at the last comparison. */
  aheadMs = 0;
  readonly #clock: Clock;
  /** What it showed at monotonic time 0, and the monotonic time since which that has held. */
  #even: { readonly originMs: number; readonly sinceMs: number } | null = null;

  constructor(clock: Clock, reference: ReferenceClock) {
    this.#clock = clock;
    this.reference = reference;
  }

  async compare(): Promise<void> {
    const askedMs = this.#clock.monotonic();
    const shownMs = await this.reference.read();
    const monotonicMs = this.#clock.monotonic();
    if (shownMs === null || monotonicMs - askedMs > replyMsMax) return;
    const originMs = shownMs - monotonicMs;
    const even = this.#even;
    const sinceMs = even && timesAgree(even.originMs, originMs) ? even.sinceMs : monotonicMs;
    this.#even = { originMs, sinceMs };
    this.aheadMs = shownMs - this.#clock.now();
    if (timesAgree(this.aheadMs, 0)) this.#confirm(monotonicMs - sinceMs);
  }

  #confirm(evenForMs: number): void {
    const time = trustedTime(this.#clock);
    const { seenMs, leaps, corrections } = time.history();
    const isWitnessed = ({ isAtStart, heldMs }: Leap): boolean =>
      !isAtStart && heldMs < evenForMs - replyMsMax;
    const lateMs = totalLeapMs(leaps.filter(isWitnessed));
    if (lateMs > 0) {
      // No time has passed in the leap. Our clock was late, and so are the times that it wrote.
      const endMs = seenMs - lateMs;
      const late = { startMs: Math.floor(endMs - evenForMs), endMs, atMs: seenMs, isSteady: true };
      time.amend({ corrections: withCorrection(corrections, late) });
    }
    time.amend({ leaps: leaps.filter((leap) => !this.reference.isSeparate && !isWitnessed(leap)) });
  }
}

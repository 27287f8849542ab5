// The wall clock, filtered for forward jumps. A jump that the monotonic clock does not confirm is
// followed only if it lasts. Timestamps never go back, so a briefly wrong clock must not move them
// years ahead. After a laptop sleeps, time is a minute late in catching up, which is harmless.
// In a cluster, a clock that differs from the time that the stores agree on is never followed.

import { type Env, skewMsMax } from "@sampan/env";

/** Larger than any routine slew or step of the clock. */
export const leapMsMax = 10_000;
/** A jump is accepted once it has lasted this long. */
const leapTrustedAfterMs = 60_000;

export interface OtherClocks {
  /** Returns the time that they agree on, or null. */
  readonly agreedMs: () => number | null;
  /** The last time of the previous run, if they are expected to confirm a start long after it. */
  readonly previousMs: number | null;
}

export class WallClock {
  readonly #env: Env;
  readonly #others: OtherClocks | undefined;
  #wallMs: number;
  #monotonicMs: number;
  #leaptAtMs: number | null = null;
  /** Time continues from the previous run, until the other clocks agree or the jump has lasted. */
  #isResuming: boolean;

  constructor(env: Env, others?: OtherClocks) {
    this.#env = env;
    this.#others = others;
    const wallMs = env.clock.now();
    const previousMs = others?.previousMs ?? wallMs;
    this.#isResuming = wallMs - previousMs > skewMsMax;
    this.#wallMs = this.#isResuming ? previousMs : wallMs;
    this.#monotonicMs = env.clock.monotonic();
  }

  /** Returns whole milliseconds since the Unix epoch. */
  nowMs(): number {
    const ownMs = this.#env.clock.now();
    const agreedMs = this.#others?.agreedMs() ?? null;
    const wallMs = agreedMs === null || Math.abs(ownMs - agreedMs) <= leapMsMax ? ownMs : agreedMs;
    const monotonicMs = this.#env.clock.monotonic();
    const expectedMs = this.#wallMs + (monotonicMs - this.#monotonicMs);
    const isConfirmed = this.#isResuming && agreedMs !== null;
    const hasLeapt = wallMs - expectedMs > leapMsMax && !isConfirmed;
    if (hasLeapt && !this.#isTrusted(monotonicMs, wallMs - expectedMs)) {
      return Math.floor(expectedMs);
    }
    this.#wallMs = wallMs;
    this.#monotonicMs = monotonicMs;
    this.#leaptAtMs = null;
    this.#isResuming = false;
    return wallMs;
  }

  #isTrusted(monotonicMs: number, leapMs: number): boolean {
    if (this.#leaptAtMs !== null) return monotonicMs - this.#leaptAtMs >= leapTrustedAfterMs;
    this.#leaptAtMs = monotonicMs;
    if (this.#isResuming) return false;
    this.#env.log.warn("the wall clock jumped forward; timestamps will follow if it stays there", {
      leapMs: Math.round(leapMs),
      followAfterMs: leapTrustedAfterMs,
    });
    return false;
  }
}

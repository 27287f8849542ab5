// Limits the bytes per second of all transfers that share it. Callers record the bytes that they
// transfer, and wait until that debt is paid before they transfer more.

import type { Clock } from "../env.ts";
import { assert } from "../errors.ts";

/** An idle limiter saves up this much time at most, and `throttle` sends slices of this duration. */
const burstMs = 100;

export class RateLimiter {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number | null;
  /** The time at which the debt is paid. A time in the past means that there is credit. */
  #paidMs = Number.NEGATIVE_INFINITY;

  /** A rate of null sets no limit. */
  constructor(clock: Clock, bytesPerSecond: number | null) {
    assert(bytesPerSecond === null || bytesPerSecond > 0, "a rate limit is positive");
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  spend(bytes: number): void {
    if (this.#bytesPerSecond === null) return;
    const sinceMs = Math.max(this.#paidMs, this.#clock.monotonic() - burstMs);
    this.#paidMs = sinceMs + (bytes * 1000) / this.#bytesPerSecond;
  }

  /** Returns the milliseconds until the debt is paid. */
  debtMs(): number {
    return this.#bytesPerSecond === null ? 0 : Math.max(this.#paidMs - this.#clock.monotonic(), 0);
  }

  /** Passes the chunks on, no faster than the limit allows. */
  async *throttle(
    chunks: AsyncIterable<Uint8Array>,
    signal?: AbortSignal,
  ): AsyncIterable<Uint8Array> {
    if (this.#bytesPerSecond === null) return yield* chunks;
    const sliceBytes = Math.ceil((this.#bytesPerSecond * burstMs) / 1000);
    for await (const chunk of chunks) {
      for (let start = 0; start < chunk.length; start += sliceBytes) {
        const slice = chunk.subarray(start, start + sliceBytes);
        this.spend(slice.length);
        const debtMs = this.debtMs();
        if (debtMs > 0) await this.#clock.sleep(Math.ceil(debtMs), signal);
        yield slice;
      }
    }
  }
}

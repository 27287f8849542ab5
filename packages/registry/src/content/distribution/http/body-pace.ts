// Enforces a minimum upload rate. A client that trickles bytes never hits the stall timeout and
// would hold its upload permit forever. Only time spent waiting for the client counts. Hot path.

/** Bytes per second, averaged over a window. A dial-up modem sends five times as much. */
export const bodyRateMin = 1_024;
export const rateWindowMs = 60_000;

export class BodyPace {
  #windowStartMs: number;
  #windowBytes = 0;
  #pausedAtMs = 0;

  constructor(nowMs: number) {
    this.#windowStartMs = nowMs;
  }

  /** Records a chunk. Returns true if the rate in the last window was below the minimum. */
  isTooSlow(bytes: number, nowMs: number): boolean {
    this.#windowBytes += bytes;
    const ms = nowMs - this.#windowStartMs;
    if (ms < rateWindowMs) return false;
    if (this.#windowBytes * 1_000 < bodyRateMin * ms) return true;
    this.#windowStartMs = nowMs;
    this.#windowBytes = 0;
    return false;
  }

  /** Stops the clock while the server applies backpressure. */
  pause(nowMs: number): void {
    this.#pausedAtMs = nowMs;
  }

  resume(nowMs: number): void {
    this.#windowStartMs += nowMs - this.#pausedAtMs;
  }
}

// Tells a transfer that mostly waits for its client from one that more memory would speed up (ADR 0060).
// Hot path.

import type { Clock, Timer } from "@sampan/env";

export const paceWindowMs = 1_000;
/** A slow client moves less than this in a window, while the transfer waits for it most of the time. */
const slowBytesMax = 1024 * 1024;
const slowWaitShare = 3 / 4;
/** Any client seems fast until it has filled the buffers of its connection. */
const provenBytes = 8 * 1024 * 1024;
/** A client that is not known to be fast gets optional memory only while this share of the budget is used. */
const unprovenShare = 1 / 8;

export class ClientPace {
  /** The verdict on the last window. */
  isSlow = false;
  readonly #clock: Clock;
  readonly #onVerdict: (() => void) | undefined;
  #timer: Timer;
  #bytes = 0;
  #window: { startMs: number; bytes: number; waitedMs: number };
  #waitingSinceMs: number | null = null;

  /** Calls `onVerdict` after each window, until `stop`. */
  constructor(clock: Clock, onVerdict?: () => void) {
    this.#clock = clock;
    this.#onVerdict = onVerdict;
    this.#window = { startMs: clock.monotonic(), bytes: 0, waitedMs: 0 };
    this.#timer = clock.timer(paceWindowMs, this.#judge);
  }

  get isWaiting(): boolean {
    return this.#waitingSinceMs !== null;
  }

  /** The `shareMax` for `MemoryBudget.tryTake`. It is undefined for a fast client, which gets the default. */
  get optionalShare(): number | undefined {
    if (this.isSlow) return 0;
    return this.#bytes < provenBytes ? unprovenShare : undefined;
  }

  beginWait(): void {
    this.#waitingSinceMs ??= this.#clock.monotonic();
  }

  /** Records that the client has sent or taken `bytes`. */
  endWait(bytes: number): void {
    this.#bytes += bytes;
    this.#window.bytes += bytes;
    if (this.#waitingSinceMs === null) return;
    this.#window.waitedMs += this.#clock.monotonic() - this.#waitingSinceMs;
    this.#waitingSinceMs = null;
  }

  stop(): void {
    this.#timer.cancel();
  }

  readonly #judge = (): void => {
    const nowMs = this.#clock.monotonic();
    const { startMs, bytes, waitedMs } = this.#window;
    const allWaitedMs = waitedMs + nowMs - (this.#waitingSinceMs ?? nowMs);
    this.isSlow = bytes < slowBytesMax && allWaitedMs >= (nowMs - startMs) * slowWaitShare;
    this.#window = { startMs: nowMs, bytes: 0, waitedMs: 0 };
    if (this.isWaiting) this.#waitingSinceMs = nowMs;
    this.#timer = this.#clock.timer(paceWindowMs, this.#judge);
    this.#onVerdict?.();
  };
}

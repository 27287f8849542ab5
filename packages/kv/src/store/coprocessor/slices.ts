// Shares a thread between evaluations and its other work.

import type { Clock } from "@sampan/env";

/** Evaluations let the thread's other work run after this time, all of them together. */
const sliceMs = 4;

export class Slices {
  readonly #clock: Clock;
  /** The time that evaluations have taken since the last pause. */
  #usedMs = 0;
  #pause: Promise<void> | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isUsedUp(): boolean {
    return this.#usedMs >= sliceMs;
  }

  spend(ms: number): void {
    this.#usedMs += ms;
  }

  /** Resolves after the event loop has turned. Another request may use up the new slice first. */
  pause(): Promise<void> {
    this.#pause ??= this.#clock.sleep(0).then(() => {
      this.#pause = null;
      this.#usedMs = 0;
    });
    return this.#pause;
  }
}

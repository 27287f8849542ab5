// Follows the clock of an object store through the `Date` headers of its responses.

import type { Clock } from "@sampan/env";

/** The header of a slower response may be too old. */
const responseMsMax = 10_000;

export class ServiceClock {
  readonly #clock: Clock;
  /** What the service's clock showed at monotonic time 0. */
  #originMs: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number | null {
    return this.#originMs === null ? null : this.#originMs + this.#clock.monotonic();
  }

  /** Wraps one attempt of a request, whose result has the raw response. */
  async observe<T>(attempt: () => Promise<T>): Promise<T> {
    const sentMs = this.#clock.monotonic();
    const result = await attempt();
    const shownMs = Date.parse(Object(result).response?.headers?.date);
    const isPrompt = this.#clock.monotonic() - sentMs <= responseMsMax;
    if (isPrompt && Number.isFinite(shownMs)) this.#originMs = shownMs - sentMs;
    return result;
  }
}

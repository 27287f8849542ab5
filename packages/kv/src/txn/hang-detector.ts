// Tells a server that hangs from one slow request or one lost connection. After a timeout, probes try
// the server. If none is answered soon, requests fail at once until one is, instead of each waiting
// for its own timeout in one queue after another.

import type { Clock } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";

/** How long after a timeout requests wait for a probe. It is enough to reach a third server. */
export const graceMs = 3_000;
/** A probe does not wait for the last one, whose packets may be lost for good. */
export const probeEveryMs = 1_000;
/** The limit of probes in flight. Beyond it the oldest is given up. */
export const probesMax = 10;

/** Resolves to true if the server answered, even with a refusal. Never rejects. */
export type Probe = (signal: AbortSignal) => Promise<boolean>;

export class HangDetector {
  readonly #clock: Clock;
  readonly #probe: Probe;
  #doubt: { readonly end: AbortController; readonly grace: Promise<unknown> } | null = null;

  constructor(clock: Clock, probe: Probe) {
    this.#clock = clock;
    this.#probe = probe;
  }

  /** Call it after a timeout. */
  suspect(): void {
    if (this.#doubt !== null) return;
    const end = new AbortController();
    this.#doubt = { end, grace: sleepUnlessAborted(this.#clock, graceMs, end.signal) };
    void this.#probeUntil(end.signal);
  }

  /** Stops the probes and lets requests through. */
  clear(): void {
    this.#doubt?.end.abort();
    this.#doubt = null;
  }

  /** Waits only within `graceMs` of the first timeout. */
  async isHung(): Promise<boolean> {
    const doubt = this.#doubt;
    if (doubt === null) return false;
    await doubt.grace;
    return !doubt.end.signal.aborted;
  }

  async #probeUntil(ended: AbortSignal): Promise<void> {
    const probes: AbortController[] = [];
    while (!ended.aborted) {
      if (probes.length === probesMax) probes.shift()?.abort();
      const probe = new AbortController();
      probes.push(probe);
      void this.#probe(probe.signal).then((isAnswered) => {
        if (isAnswered && !probe.signal.aborted && !ended.aborted) this.clear();
      });
      await sleepUnlessAborted(this.#clock, probeEveryMs, ended);
    }
    for (const probe of probes) probe.abort();
  }
}

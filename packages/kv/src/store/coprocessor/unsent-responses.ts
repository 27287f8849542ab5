// Limits the memory of the responses to large requests that clients have not read yet, over all
// connections. At the limit, further large requests wait.

import type { Clock } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Outbox } from "../../rpc/handlers.ts";

const pollMs = 10;
/** While requests wait, a call that has not finished reading any message for this long is reset. */
const stalledMsMax = 30_000;

export class UnsentResponses {
  readonly #clock: Clock;
  readonly #bytesMax: number;
  readonly #calls = new Map<Outbox, { bytes: number; progressMs: number }>();

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /** Counts what the call has to send, until that is nothing. */
  watch(outbox: Outbox): void {
    if (this.#calls.has(outbox)) return;
    this.#calls.set(outbox, { bytes: 0, progressMs: this.#clock.monotonic() });
  }

  /** Also resolves when the signal aborts. */
  async untilRoom(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && this.#total() > this.#bytesMax) {
      for (const [outbox, { progressMs }] of this.#calls) {
        if (this.#clock.monotonic() - progressMs > stalledMsMax) outbox.reset();
      }
      await sleepUnlessAborted(this.#clock, pollMs, signal);
    }
  }

  #total(): number {
    let total = 0;
    for (const [outbox, seen] of this.#calls) {
      const bytes = outbox.unsentBytes();
      if (bytes !== seen.bytes) seen.progressMs = this.#clock.monotonic();
      seen.bytes = bytes;
      total += bytes;
      if (bytes === 0) this.#calls.delete(outbox);
    }
    return total;
  }
}

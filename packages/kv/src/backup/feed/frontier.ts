// Combines the resolved timestamps from all stores' feeds into one for all keys.

import type { Timestamp } from "../../core/index.ts";
import { type IdleRanges, SafeRanges, type Segment } from "../../core/safe-ranges.ts";
import type { SharedTs } from "../../core/shared-timestamps.ts";
import type { Span } from "../../proto/feedpb.ts";

/** The idle ranges of one call to a store. */
export type IdleOfCall = SharedTs<Segment>;

export class Frontier {
  readonly #ranges: SafeRanges;
  #timestamp: Timestamp;

  constructor(checkpoint: Timestamp) {
    this.#ranges = new SafeRanges(checkpoint);
    this.#timestamp = checkpoint;
  }

  /** Every key is resolved up to this timestamp. */
  get timestamp(): Timestamp {
    return this.#timestamp;
  }

  /** A span does not count for keys that are resolved only below its `fromTs`: they have a gap. */
  add(spans: readonly Span[]): void {
    for (const span of spans) this.#ranges.raise(span, span.resolvedTs, span.fromTs);
    this.#timestamp = this.#ranges.least().safeTs;
  }

  /** The call's checkpoint must not be above `timestamp`. */
  updateIdle(call: IdleOfCall, changes: IdleRanges): void {
    this.#ranges.updateIdle(call, changes);
    this.#timestamp = this.#ranges.least().safeTs;
  }

  endCall(call: IdleOfCall): void {
    this.#ranges.release(call);
  }
}

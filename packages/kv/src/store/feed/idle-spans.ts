// Turns the `idle` events of one feed back into spans, for a consumer that needs them only now and then.

import type { Region, Timestamp } from "../../core/index.ts";
import type { IdleEvent, ResolvedSpan } from "./change-feed.ts";

export class IdleSpans {
  readonly #regions = new Set<Region>();
  #fromTs: Timestamp = 0n;
  #resolvedTs: Timestamp = 0n;

  /** Returns the last spans of the regions that have left. */
  update({ joined, left, resolvedTs }: IdleEvent, checkpoint: Timestamp): ResolvedSpan[] {
    const last = this.#spansOf(left);
    for (const region of left) this.#regions.delete(region);
    for (const region of joined) this.#regions.add(region);
    this.#fromTs = checkpoint;
    this.#resolvedTs = resolvedTs;
    return last;
  }

  all(): ResolvedSpan[] {
    return this.#spansOf([...this.#regions]);
  }

  #spansOf(regions: readonly Region[]): ResolvedSpan[] {
    return regions.map((region) => ({
      region,
      fromTs: this.#fromTs,
      resolvedTs: this.#resolvedTs,
    }));
  }
}

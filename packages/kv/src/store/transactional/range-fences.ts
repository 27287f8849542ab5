// Makes the write commands of a range wait while it is being deleted.

import { isBeforeEnd, type Key } from "../../core/index.ts";
import type { KeyRange } from "../regions/region-guard.ts";

export interface Fence {
  /** While only new values wait, the transactions that have their locks can still finish. */
  stops: "nothing" | "values" | "everything";
}

interface Held extends Fence, KeyRange {
  readonly lifted: Promise<void>;
}

export class RangeFences {
  readonly #held = new Set<Held>();

  /** Runs `body` once the earlier calls for overlapping ranges have ended. */
  async hold<Value>(range: KeyRange, body: (fence: Fence) => Promise<Value>): Promise<Value> {
    const earlier = [...this.#held].filter(
      ({ start, end }) => isBeforeEnd(start, range.end) && isBeforeEnd(range.start, end),
    );
    let lift = (): void => undefined;
    const lifted = new Promise<void>((resolve) => {
      lift = resolve;
    });
    const fence: Held = { ...range, stops: "nothing", lifted };
    this.#held.add(fence);
    try {
      for (const other of earlier) await other.lifted;
      return await body(fence);
    } finally {
      this.#held.delete(fence);
      lift();
    }
  }

  /** Returns what a write must wait for before it asks again, or null. */
  // hot path
  blocking(keys: readonly Key[], hasValues: boolean): Promise<void> | null {
    if (this.#held.size === 0) return null;
    for (const { start, end, stops, lifted } of this.#held) {
      if (stops === "nothing" || (stops === "values" && !hasValues)) continue;
      if (keys.some((key) => Buffer.compare(start, key) <= 0 && isBeforeEnd(key, end)))
        return lifted;
    }
    return null;
  }
}

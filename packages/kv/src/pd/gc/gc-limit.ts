// The timestamp up to which stores may collect, however far the GC safe point is: the safe timestamp
// of all keys (core/safe-ranges.ts). A transaction that committed at or before it has no locked write left
// anywhere. Stores repeat their reports to a new leader, so it is kept only in memory.

import type { Clock } from "@sampan/env";
import type { StoreId, Timestamp } from "../../core/index.ts";
import {
  type SafeEverywhere,
  SafeRanges,
  type SafeRangesReport,
  type SafeRangesResponse,
  type Segment,
} from "../../core/safe-ranges.ts";
import { SharedTs } from "../../core/shared-timestamps.ts";

/** Combining the reports reads all ranges that are not idle, so it is not done for every report. */
const combineEveryMs = 4_000;
/** After this long without a report, a store must list its idle ranges again. */
const silentMsMax = 120_000;

/** The idle ranges of a store as of its last report. */
interface Idle {
  readonly shared: SharedTs<Segment>;
  readonly reportTs: Timestamp;
  readonly atMs: number;
}

/** The times are on the monotonic clock. */
interface Combined extends SafeEverywhere {
  readonly atMs: number;
  readonly advancedAtMs: number;
}

export class GcLimit {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #isPresent: (storeId: StoreId) => boolean;
  readonly #ranges = new SafeRanges();
  readonly #idle = new Map<StoreId, Idle>();
  #combined: Combined | null = null;

  constructor(clock: Pick<Clock, "monotonic">, isPresent: (storeId: StoreId) => boolean) {
    this.#clock = clock;
    this.#isPresent = isPresent;
  }

  /** Null until a store has reported to this PD leader. */
  get current(): Combined | null {
    return this.#combined;
  }

  /** Records the ranges of a registered store, and returns the limit. */
  exchange(storeId: StoreId, report: SafeRangesReport): SafeRangesResponse {
    const hasIdle = this.#isPresent(storeId) && this.#record(storeId, report);
    return { clusterSafeTs: this.#combine().safeTs, hasIdle };
  }

  /** Returns false if the changes to the idle ranges do not build on the store's last report. */
  #record(storeId: StoreId, { idle, previousTs, ranges, reportTs }: SafeRangesReport): boolean {
    for (const range of ranges) this.#ranges.raise(range, range.safeTs);
    if (previousTs === 0n) this.#forget(storeId);
    const last = this.#idle.get(storeId);
    if (idle === null) return false;
    // The store repeats a call whose response was lost.
    if (previousTs !== (last?.reportTs ?? 0n)) return reportTs === last?.reportTs;
    const shared = last?.shared ?? new SharedTs<Segment>();
    this.#ranges.updateIdle(shared, idle);
    this.#idle.set(storeId, { shared, reportTs, atMs: this.#clock.monotonic() });
    return true;
  }

  #combine(): Combined {
    const before = this.#combined;
    const atMs = this.#clock.monotonic();
    if (before !== null && atMs - before.atMs < combineEveryMs) return before;
    for (const [id, last] of this.#idle) if (atMs - last.atMs > silentMsMax) this.#forget(id);
    const found = this.#ranges.least();
    const advancedAtMs = before?.safeTs === found.safeTs ? before.advancedAtMs : atMs;
    this.#combined = { ...found, atMs, advancedAtMs };
    return this.#combined;
  }

  #forget(storeId: StoreId): void {
    const last = this.#idle.get(storeId);
    if (last !== undefined) this.#ranges.release(last.shared);
    this.#idle.delete(storeId);
  }
}

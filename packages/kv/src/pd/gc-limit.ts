// The timestamp up to which stores may collect, however far the GC safe point is: the safe timestamp
// of all keys (core/safe-ranges.ts). Stores repeat their reports, so it is kept only in memory.

import type { Clock } from "@sampan/env";
import { latest, type StoreId, type Timestamp } from "../core/index.ts";
import { type SafeEverywhere, type SafeRange, safeEverywhere } from "../core/safe-ranges.ts";
import type { Stores } from "./stores.ts";

/** Combining the reports reads the ranges of all replicas, so it is not done for every report. */
const combineEveryMs = 4_000;

/** The times are on the monotonic clock. */
interface Combined extends SafeEverywhere {
  readonly atMs: number;
  readonly advancedAtMs: number;
}

export class GcLimit {
  readonly #clock: Clock;
  readonly #stores: Stores;
  readonly #reports = new Map<StoreId, readonly SafeRange[]>();
  #combined: Combined | null = null;

  constructor(clock: Clock, stores: Stores) {
    this.#clock = clock;
    this.#stores = stores;
  }

  /** Null until a store has reported to this PD leader. */
  get current(): Combined | null {
    return this.#combined;
  }

  /** Records the ranges of a registered store, and returns the limit. */
  exchange(storeId: StoreId, ranges: readonly SafeRange[]): Timestamp {
    if (this.#isPresent(storeId)) this.#reports.set(storeId, ranges);
    const before = this.#combined;
    const atMs = this.#clock.monotonic();
    if (before !== null && atMs - before.atMs < combineEveryMs) return before.safeTs;
    for (const id of this.#reports.keys()) if (!this.#isPresent(id)) this.#reports.delete(id);
    const found = safeEverywhere([...this.#reports.values()].flat());
    const safeTs = latest(found.safeTs, before?.safeTs ?? 0n);
    const advancedAtMs = before?.safeTs === safeTs ? before.advancedAtMs : atMs;
    this.#combined = { ...found, safeTs, atMs, advancedAtMs };
    return safeTs;
  }

  #isPresent(storeId: StoreId): boolean {
    const id = BigInt(storeId);
    return this.#stores.byId(id) != null && !this.#stores.hasLeft(id);
  }
}

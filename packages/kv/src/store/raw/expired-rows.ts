// Removes raw values whose TTL has expired. Each replica does so on its own disk, never through
// Raft: reads already hide these values, and a raw key has no older version that could reappear.
// The time comes from time-sync.ts, so that one wrong clock removes nothing.
//
// The same key may be put concurrently, by a client, a Raft entry or a snapshot, and the new value
// must not be deleted with the old one. Puts are therefore tracked from before a row is read until
// its delete is submitted. This relies on the engine applying batches in the order of submission.

import type { Clock } from "@sampan/env";
import type { ApiVersion, DataRange } from "../../core/index.ts";
import type { Engine, Family, WriteBatch } from "../../engine/engine.ts";
import { createWriteBatch, decodeWriteBatch } from "../../engine/write-batch.ts";
import { awaitEarlierWrites, GarbageIndex, never, type Swept } from "../garbage-index.ts";
import { walkRows } from "../transactional/row-walk.ts";
import { decodeRawValue } from "./raw-value.ts";

/** The pause after each segment, which takes a few milliseconds. */
const pauseMs = 40;
/** In API V2, raw keys start with `r`, after the prefix of all data keys. */
const rawStart = "r".charCodeAt(0);

export class ExpiredRows {
  readonly #clock: Clock;
  readonly #version: ApiVersion;
  /** By expiry in seconds, for each column family in which values can expire. */
  readonly #indexes = new Map<Family, GarbageIndex>();
  /** The keys that were put in a column family since the sweep of a segment began. */
  #puts: {
    readonly family: Family;
    readonly keys: Set<string>;
    readonly ranges: DataRange[];
  } | null = null;

  constructor(clock: Clock, version: ApiVersion) {
    this.#clock = clock;
    this.#version = version;
    if (version === "v2") this.#indexes.set("default", new GarbageIndex("zr", "zs"));
    if (version === "v1ttl") {
      for (const family of ["default", "lock", "write"] as const) {
        this.#indexes.set(family, new GarbageIndex());
      }
    }
  }

  /** Returns the number of values removed. All writes to `engine` must reach `note`. */
  async remove(engine: Engine, untilMs: number, signal: AbortSignal): Promise<number> {
    const now = BigInt(Math.floor(untilMs / 1000));
    let total = 0;
    for (const [family, index] of this.#indexes) {
      await index.sweep({ engine, now, signal }, async (range, rowsMax) => {
        const swept = await this.#sweep(engine, { family, range, rowsMax, now });
        total += swept.removed;
        await this.#clock.sleep(pauseMs);
        return swept;
      });
    }
    return total;
  }

  /** Records the expiries in a batch. Call it in the tick in which the batch is submitted. */
  // hot path
  note(batch: WriteBatch): void {
    if (this.#indexes.size === 0) return;
    for (const change of decodeWriteBatch(batch.encoded())) {
      if (change.type !== "put") continue;
      const { family, key, value } = change;
      const index = this.#indexes.get(family);
      if (index === undefined || (this.#version === "v2" && key[1] !== rawStart)) continue;
      if (this.#puts?.family === family) this.#puts.keys.add(key.toString("latin1"));
      const { expiry } = decodeRawValue(this.#version, value);
      if (expiry !== 0) index.note(key, BigInt(expiry));
    }
  }

  /** Like `note`, for a range whose rows are unknown. The next sweep reads them. */
  noteRange(family: Family, range: DataRange): void {
    this.#indexes.get(family)?.noteRange(range);
    if (this.#puts?.family === family) this.#puts.ranges.push(range);
  }

  async #sweep(
    engine: Engine,
    segment: { family: Family; range: DataRange; rowsMax: number; now: bigint },
  ): Promise<Swept & { readonly removed: number }> {
    const { family, range, rowsMax, now } = segment;
    const puts = new Set<string>();
    const ranges: DataRange[] = [];
    this.#puts = { family, keys: puts, ranges };
    const wasPut = (key: Buffer): boolean =>
      puts.has(key.toString("latin1")) ||
      ranges.some(({ lower, upper }) => key.compare(lower) >= 0 && key.compare(upper) < 0);
    try {
      await awaitEarlierWrites(engine);
      const expired: Buffer[] = [];
      let due = never;
      let rest: Buffer | null = null;
      let rows = 0;
      const bounds = { ...range, family, reverse: false, snapshot: null };
      await walkRows({ engine, clock: this.#clock }, bounds, ({ key, value }) => {
        if (rows >= rowsMax) {
          rest = Buffer.from(key);
          return false;
        }
        rows += 1;
        const { expiry } = decodeRawValue(this.#version, value);
        if (expiry === 0) return true;
        if (expiry <= now) expired.push(Buffer.from(key));
        else if (expiry < due) due = BigInt(expiry);
        return true;
      });
      const batch = createWriteBatch();
      for (const key of expired) if (!wasPut(key)) batch.delete(family, key);
      const removed = batch.count;
      if (removed > 0) await engine.write(batch, { sync: false });
      return { due, rest, removed, isEmpty: rows === removed };
    } finally {
      this.#puts = null;
    }
  }
}

// GC barriers hold back the txn safe point for services that still read old versions, such as a
// backup. A barrier lasts until it is deleted or expires.
//
// A TTL counts only the time in which PD runs, as the ages of versions do. So neither an outage nor a
// wrong clock ends the hold of a service that is stopped and cannot renew it.

import { skewMsMax } from "@sampan/env";
import { tryParseJsonObject } from "@sampan/env/parse";
import type { Timestamp } from "../../core/index.ts";
import type { Engine } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import type { ClusterTime } from "../../timestamps/cluster-time.ts";
import { barrierClockKey, barrierPrefix, corrupt, readRecords } from "../records.ts";

/**
 * Limited because all barriers are scanned whenever a safe point advances. Those of clients are counted
 * apart from the others, so that they leave room for backups and restores.
 */
export const barriersMax = 1000;

/** The stored expiry of a barrier that never expires. */
const never = 0xffff_ffff_ffff_ffffn;
const recordBytes = 16;

export interface Barrier {
  readonly id: string;
  /** No safe point advances beyond this. */
  readonly timestamp: Timestamp;
  /** The time that is left. It is infinite if the barrier never expires. */
  readonly ttlMs: number;
}

/** The expiry is a time on the barriers' clock. */
type Stored = Omit<Barrier, "ttlMs"> & { readonly expiresAtMs: number };

export type BarrierTime = Pick<ClusterTime, "earliestMs" | "nowMs" | "watchedMs">;

export class Barriers {
  readonly #engine: Engine;
  readonly #time: BarrierTime;
  #byId: Map<string, Stored>;
  /** The barriers' clock is PD's running time plus this. */
  #offsetMs: number;

  private constructor(engine: Engine, time: BarrierTime, stored: Stored[], clockMs: number) {
    this.#engine = engine;
    this.#time = time;
    this.#byId = new Map(stored.map((barrier) => [barrier.id, barrier]));
    this.#offsetMs = clockMs - time.watchedMs();
  }

  static async open(engine: Engine, time: BarrierTime): Promise<Barriers> {
    const records = await readRecords(engine, barrierPrefix);
    const stored = records.map(({ key, value }) => decode(key, value));
    const saved = tryParseJsonObject(`${await engine.get("raft", barrierClockKey, null)}`);
    // The running time goes back if its last save was lost.
    const ranMs = Math.max(0, time.watchedMs() - Number(saved?.["watchedMs"]));
    const clockMs = Number(saved?.["clockMs"]) + ranMs;
    return new Barriers(engine, time, stored, Number.isNaN(clockMs) ? time.earliestMs() : clockMs);
  }

  /** Includes the expired barriers that are still stored. */
  all(): readonly Barrier[] {
    return [...this.#byId.values()].map((stored) => this.#withTtl(stored));
  }

  standing(): readonly Barrier[] {
    return this.all().filter(({ ttlMs }) => ttlMs > 0);
  }

  /** Returns the unexpired barrier with the lowest timestamp. */
  oldest(): Barrier | null {
    return this.standing().reduce<Barrier | null>(
      (oldest, each) => (oldest === null || each.timestamp < oldest.timestamp ? each : oldest),
      null,
    );
  }

  /**
   * Stores a barrier, replacing one with the same ID, and deletes all expired barriers.
   *
   * The stored format has Unix times. So after an outage or a leap, this also moves the barriers' clock
   * to the cluster's time, and every expiry by as much.
   */
  async set({ id, timestamp, ttlMs }: Barrier): Promise<void> {
    const watchedMs = this.#time.watchedMs();
    const beforeMs = watchedMs + this.#offsetMs;
    const lagMs = this.#time.nowMs() - beforeMs;
    const shiftMs = Math.abs(lagMs) > skewMsMax ? lagMs : 0;
    const clockMs = beforeMs + shiftMs;
    const next = new Map<string, Stored>();
    const batch = createWriteBatch();
    const put = (stored: Stored): void => {
      next.set(stored.id, stored);
      batch.put("raft", keyOf(stored.id), encode(stored));
    };
    for (const other of this.#byId.values()) {
      if (other.id === id) continue;
      if (other.expiresAtMs <= beforeMs) batch.delete("raft", keyOf(other.id));
      else if (shiftMs === 0) next.set(other.id, other);
      else put({ ...other, expiresAtMs: other.expiresAtMs + shiftMs });
    }
    put({ id, timestamp, expiresAtMs: clockMs + ttlMs });
    batch.put("raft", barrierClockKey, Buffer.from(JSON.stringify({ clockMs, watchedMs })));
    await this.#engine.write(batch, { sync: true });
    this.#byId = next;
    this.#offsetMs += shiftMs;
  }

  /** Returns the deleted barrier, or null if there was none. */
  async delete(id: string): Promise<Barrier | null> {
    const barrier = this.#byId.get(id);
    if (barrier === undefined) return null;
    const batch = createWriteBatch();
    batch.delete("raft", keyOf(id));
    await this.#engine.write(batch, { sync: true });
    this.#byId.delete(id);
    return this.#withTtl(barrier);
  }

  #withTtl({ id, timestamp, expiresAtMs }: Stored): Barrier {
    return { id, timestamp, ttlMs: expiresAtMs - this.#time.watchedMs() - this.#offsetMs };
  }
}

function keyOf(id: string): Buffer {
  return Buffer.concat([barrierPrefix, Buffer.from(id)]);
}

function encode({ timestamp, expiresAtMs }: Stored): Buffer {
  const record = Buffer.alloc(recordBytes);
  record.writeBigUInt64BE(timestamp);
  record.writeBigUInt64BE(Number.isFinite(expiresAtMs) ? BigInt(expiresAtMs) : never, 8);
  return record;
}

function decode(key: Buffer, record: Buffer): Stored {
  if (record.length !== recordBytes) throw corrupt(key, "expected 16 bytes");
  const expiresAt = record.readBigUInt64BE(8);
  return {
    id: key.subarray(barrierPrefix.length).toString(),
    timestamp: record.readBigUInt64BE(),
    expiresAtMs: expiresAt === never ? Number.POSITIVE_INFINITY : Number(expiresAt),
  };
}

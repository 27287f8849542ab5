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
  /** False if the stored reading of that clock may be missing or wrong. */
  #isClockSaved = false;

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
    const { clockMs, watchedMs } = saved ?? {};
    if (typeof clockMs !== "number" || typeof watchedMs !== "number")
      return new Barriers(engine, time, stored, time.earliestMs());
    // The running time goes back if its last save was lost, or if PD was rebuilt.
    return new Barriers(engine, time, stored, clockMs + Math.max(0, time.watchedMs() - watchedMs));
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

  /** Stores a barrier, replacing one with the same ID. */
  set(barrier: Barrier): Promise<void> {
    return this.#write(barrier);
  }

  /** Deletes the expired barriers, so that none returns with a leader whose running time is behind. */
  async tidy(): Promise<void> {
    const isTidy =
      this.#isClockSaved && this.#lagMs() === 0 && this.all().every(({ ttlMs }) => ttlMs > 0);
    if (this.#byId.size > 0 && !isTidy) await this.#write(null);
  }

  /**
   * The stored format has Unix times. So after an outage or a leap, a write also moves the barriers' clock
   * to the cluster's time, and every expiry by as much.
   */
  async #write(added: Barrier | null): Promise<void> {
    const watchedMs = this.#time.watchedMs();
    const beforeMs = watchedMs + this.#offsetMs;
    const lagMs = this.#lagMs();
    const clockMs = beforeMs + lagMs;
    const next = new Map<string, Stored>();
    const batch = createWriteBatch();
    const put = (stored: Stored): void => {
      next.set(stored.id, stored);
      batch.put("raft", keyOf(stored.id), encode(stored));
    };
    for (const other of this.#byId.values()) {
      if (other.id === added?.id) continue;
      if (other.expiresAtMs <= beforeMs) batch.delete("raft", keyOf(other.id));
      else if (lagMs === 0 && this.#isClockSaved) next.set(other.id, other);
      else put({ ...other, expiresAtMs: other.expiresAtMs + lagMs });
    }
    if (added !== null) put({ ...added, expiresAtMs: clockMs + added.ttlMs });
    batch.put("raft", barrierClockKey, Buffer.from(JSON.stringify({ clockMs, watchedMs })));
    // A write that fails may have been applied.
    this.#isClockSaved = false;
    await this.#engine.write(batch, { sync: true });
    this.#isClockSaved = true;
    this.#byId = next;
    this.#offsetMs += lagMs;
  }

  /** Returns how far the barriers' clock is behind the cluster's time, or 0 if that is only skew. */
  #lagMs(): number {
    const lagMs = this.#time.nowMs() - this.#time.watchedMs() - this.#offsetMs;
    return Math.abs(lagMs) > skewMsMax ? lagMs : 0;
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

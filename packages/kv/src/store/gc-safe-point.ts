// The timestamp below which versions may be missing from this store's data.
//
// GC removes delete and rollback records, which are the evidence of a write conflict. A transaction
// that started below the safe point could therefore overwrite a later change, and is rejected.
//
// The value is raised before anything is collected. Data from before a restart or from a Raft
// snapshot was collected up to PD's safe point, or up to that of a GC command, which is stored with
// the data. The store therefore refreshes the value when it opens and when it becomes a leader.

import { earliest, latest, type Timestamp, transactionTooOldMessage } from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { Draft } from "../proto/codec.ts";
import type { KeyError } from "../proto/kvrpcpb.ts";
import type { PlacementDriver } from "./placement.ts";
import { shareRefresh } from "./shared-refresh.ts";
import { deleteSafePoint, putSafePoint, readSafePoints } from "./store-records.ts";

export class GcSafePoint {
  /**
   * The safe timestamp of all keys, which stale/stale-reads.ts advances. It is null in a standalone
   * store, which has all locks itself.
   */
  clusterSafeTs: Timestamp | null = null;
  readonly #engine: Engine;
  readonly #placement: Pick<PlacementDriver, "safePoint" | "timestamp">;
  #value: Timestamp = 0n;
  #ofCluster: Timestamp = 0n;

  constructor(engine: Engine, placement: Pick<PlacementDriver, "safePoint" | "timestamp">) {
    this.#engine = engine;
    this.#placement = placement;
  }

  get value(): Timestamp {
    return this.#value;
  }

  /** Returns the cluster's safe point. Background garbage collection must get it from here. */
  readonly refresh = shareRefresh(async (): Promise<Timestamp> => {
    const reported = await this.#placement.safePoint();
    if (reported > this.#ofCluster) {
      const safePoint = await this.#limitToNow(reported);
      // It is stored too, so that a PD that is rebuilt from the stores does not go back behind it.
      await this.#store(safePoint);
      this.#ofCluster = safePoint;
    }
    const stored = await readSafePoints(this.#engine, null);
    this.#value = latest(this.#value, this.#ofCluster, stored.at(-1) ?? 0n);
    return this.#ofCluster;
  });

  /**
   * Stores the safe point of a GC command, which PD may never get, and returns the one to collect
   * at.
   */
  async raise(requested: Timestamp): Promise<Timestamp> {
    if (requested <= this.#value) return requested;
    const safePoint = await this.#limitToNow(requested);
    await this.#store(safePoint);
    this.#value = latest(this.#value, safePoint);
    return safePoint;
  }

  /**
   * Returns the error for a transaction that started below the safe point, or null. Call it after
   * reading the records that the decision depends on. The error is an `abort`, because clients
   * retry a lock's write conflict with the same start timestamp.
   */
  check(startTs: Timestamp): Draft<KeyError> | null {
    if (startTs >= this.#value) return null;
    const times = `${startTs} is before ${this.#value}`;
    return { abort: `${transactionTooOldMessage}: ${times}; run it again as a new transaction` };
  }

  /** The write is not synced, because a crash that undoes it also undoes the later deletes. */
  async #store(safePoint: Timestamp): Promise<void> {
    const stored = await readSafePoints(this.#engine, null);
    if (stored.some((other) => other >= safePoint)) return;
    const batch = createWriteBatch();
    for (const older of stored) deleteSafePoint(batch, older);
    putSafePoint(batch, safePoint);
    await this.#engine.write(batch, { sync: false });
  }

  /** A safe point in the future would make the store reject every transaction until then. */
  async #limitToNow(safePoint: Timestamp): Promise<Timestamp> {
    return earliest(safePoint, await this.#placement.timestamp());
  }
}

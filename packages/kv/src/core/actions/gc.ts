// Decides which versions GC may remove at a safe point, below which there are no reads and no
// locks. For each key, the newest put at or before the safe point is retained and everything older
// is removed. A delete record only hides older versions, so it is removed last. Lock and rollback
// records are removed, except for a rollback exactly at the safe point. The caller feeds in the write
// CF's rows in ascending order, and periodically writes the result of `take()`, in order.
//
// An imported put keeps the put beneath it, because an import finds its duplicates afterwards, as keys
// with several versions, and may pause for any time before that. A week after the import, mere
// repetitions are removed, as is everything beyond `overwrittenMax` versions.
//
// A restored record (restore.ts) counts as written just after the safe point that it carries, however old
// its timestamp is. It stays until the safe point has moved on, which a log restore prevents.

import type { Modify } from "../modify.ts";
import { isNewer, RowKey } from "../row-key.ts";
import {
  composeTimestamp,
  earliest,
  encodeInvertedTimestamp,
  latest,
  readInvertedTimestamp,
  type Timestamp,
  timestampBytes,
  timestampMax,
} from "../timestamp.ts";
import { decodeWrite, writeTypeBytes } from "../write-record.ts";
import { WriteRow } from "../write-row.ts";

export type GcStep = "kept" | "removed" | "malformed";

const importRetention = composeTimestamp(7 * 86_400_000, 0);

/** The most versions that stay beneath an imported put for good. A key with this many may have had more. */
export const overwrittenMax = 3;

/** Returns the safe point from which GC trims the versions beneath a put, or null unless it is imported. */
export function trimmedFrom(startTs: Timestamp, commitTs: Timestamp): Timestamp | null {
  // A transaction commits after it starts, so only an import writes equal timestamps.
  return startTs === commitTs ? commitTs + importRetention : null;
}

export class GcScan {
  readonly #safePoint: Timestamp;
  readonly #invertedSafePoint: Buffer;
  readonly #key = new RowKey();
  readonly #record = new WriteRow();
  /**
   * True after the put or delete that a read at the safe point sees. The remaining rows are older.
   */
  #isCovered = false;
  /**
   * True after a malformed record. Its effect on the older versions is unknown, so they are
   * retained.
   */
  #isBroken = false;
  #coveringDelete: Buffer | null = null;
  /** When the covering put or delete was written to this cluster. */
  #coveredAt: Timestamp = 0n;
  /** The key's previous put, if it was imported. */
  #imported: { readonly trimmedFrom: Timestamp; readonly record: Buffer } | null = null;
  /** The number of the key's versions that count towards `overwrittenMax`. */
  #overwritten = 0;
  #retainedUntil = timestampMax;
  #modifies: Modify[] = [];

  constructor(safePoint: Timestamp) {
    this.#safePoint = safePoint;
    this.#invertedSafePoint = encodeInvertedTimestamp(safePoint);
  }

  /** The number of changes that `take` would return. */
  get pending(): number {
    return this.#modifies.length;
  }

  /** The first safe point that may free a version which was kept for an import or a restore. */
  get retainedUntil(): Timestamp {
    return this.#retainedUntil;
  }

  step(version: Buffer, record: Buffer): GcStep {
    if (!this.#key.matches(version)) {
      // A malformed key can lie between two versions, so it must not release their delete record.
      if (!this.#key.set(version)) return "malformed";
      this.#endKey();
    }
    if (this.#isBroken || isNewer(version, this.#invertedSafePoint)) return "kept";
    if (!this.#record.read(record)) {
      this.#isBroken = true;
      // Retain the delete record, because it hides the versions that remain.
      this.#coveringDelete = null;
      return "malformed";
    }
    const restoredAbove = this.#record.restoredAbove(record);
    if (restoredAbove !== null && this.#keepsRestored(record, restoredAbove)) return "kept";
    if (this.#isCovered) return this.#remove(version);
    const commitTs = readInvertedTimestamp(version, version.length - timestampBytes);
    this.#coveredAt = restoredAbove === null ? commitTs : latest(commitTs, restoredAbove + 1n);
    if (this.#rollsBackLiveTransaction(version, record)) {
      this.#isCovered = this.#record.type === writeTypeBytes.delete;
      return "kept";
    }
    switch (this.#record.type) {
      case writeTypeBytes.put:
        return this.#stepPut(version, record, commitTs);
      case writeTypeBytes.delete:
        this.#isCovered = true;
        this.#coveringDelete = Buffer.from(version);
        return "removed";
      default:
        return this.#remove(version);
    }
  }

  /** Must be called after the last row, or if the scan stops at a key boundary. */
  end(): void {
    this.#endKey();
    this.#key.clear();
  }

  #endKey(): void {
    if (this.#coveringDelete !== null) {
      this.#modifies.push({ type: "delete", family: "write", key: this.#coveringDelete });
    }
    this.#coveringDelete = null;
    this.#isCovered = false;
    this.#imported = null;
    this.#overwritten = 0;
    this.#isBroken = false;
  }

  /** Returns the changes since the last call. Applying any prefix of them changes no read. */
  take(): Modify[] {
    const taken = this.#modifies;
    this.#modifies = [];
    return taken;
  }

  #keepsRestored(record: Buffer, restoredAbove: Timestamp): boolean {
    // A leader restores no version beneath another. It must have collected the records above this one
    // before this replica did, so they hide nothing.
    const isVersion = this.#record.type !== writeTypeBytes.rollback;
    if (isVersion && this.#isCovered && this.#coveredAt <= restoredAbove) this.#endKey();
    const keptUntil = latest(restoredAbove, this.#record.keptUntil(record) ?? 0n);
    if (this.#isCovered || keptUntil < this.#safePoint) return false;
    this.#retainedUntil = earliest(this.#retainedUntil, keptUntil + 1n);
    return true;
  }

  #stepPut(version: Buffer, record: Buffer, commitTs: Timestamp): GcStep {
    const isRestored = this.#record.restoredAbove(record) !== null;
    const from = isRestored ? null : trimmedFrom(this.#record.startTs, commitTs);
    const above = this.#imported;
    if (above !== null && above.trimmedFrom > this.#safePoint) {
      this.#retainedUntil = earliest(this.#retainedUntil, above.trimmedFrom);
    } else if (above !== null) {
      // A repetition cannot hide a broken index. Equal rows have equal index entries, and equal
      // entries name the same row, whose own versions stay if they differ.
      if (from !== null && haveSameShortValue(above.record, record)) return this.#remove(version);
      this.#overwritten += 1;
    }
    this.#imported = from === null ? null : { trimmedFrom: from, record: Buffer.from(record) };
    this.#isCovered = from === null || this.#overwritten === overwrittenMax;
    return "kept";
  }

  /** A transaction that started exactly at the safe point may still send a prewrite. */
  #rollsBackLiveTransaction(version: Buffer, record: Buffer): boolean {
    if (this.#record.type === writeTypeBytes.put) return false;
    if (this.#invertedSafePoint.compare(version, version.length - timestampBytes) !== 0)
      return false;
    const write = decodeWrite(record);
    return write.ok && (write.value.type === "rollback" || write.value.overlappedRollback);
  }

  #remove(version: Buffer): GcStep {
    this.#modifies.push({ type: "delete", family: "write", key: Buffer.from(version) });
    if (this.#record.type === writeTypeBytes.put && this.#record.valueStart < 0) {
      const key = Buffer.from(version);
      this.#record.writeInvertedStart(key, key.length - timestampBytes);
      this.#modifies.push({ type: "delete", family: "default", key });
    }
    return "removed";
  }
}

function haveSameShortValue(...records: [Buffer, Buffer]): boolean {
  const [a, b] = records
    .map(decodeWrite)
    .map((write) => (write.ok ? write.value.shortValue : null));
  return a != null && b != null && Buffer.compare(a, b) === 0;
}

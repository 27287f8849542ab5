// Decides how a version from a backup is stored at its original timestamp (ADR 0038).
//
// Such versions arrive in any order and usually lie below the GC safe point, where each replica removes
// delete records at its own pace. Two rules keep the replicas equal. A version is never written beneath
// a newer one, so no replica needs a delete record to hide it. And each record carries the safe point at
// which it was written, which gc.ts uses to keep it until the restore has ended.

import { lastChangeUnknown } from "../last-change.ts";
import { deleteValue, type Modify, putValue, putWrite } from "../modify.ts";
import type { Key } from "../mutation.ts";
import type { CommittedWrite, MvccReader } from "../mvcc-reader.ts";
import { composeTimestamp, latest, type Timestamp, timestampMax } from "../timestamp.ts";
import { newRollback, newWrite, shortValueBytesMax } from "../write-record.ts";

/** A backup can run between the time that a write takes from PD and its commit. This covers that gap. */
export const restoreWriteSpan: Timestamp = composeTimestamp(10 * 60_000, 0);

export interface RestoreTimes {
  /** The leader has collected nothing above this. */
  readonly safePoint: Timestamp;
  readonly now: Timestamp;
}

export interface RestoredVersion {
  readonly key: Key;
  readonly startTs: Timestamp;
  readonly commitTs: Timestamp;
  /** Null for a deletion. A log has long values in separate entries, which may come earlier or later. */
  readonly value: Uint8Array | "separate" | null;
}

export interface NewestVersion {
  /** The key's newest put or delete. */
  readonly found: CommittedWrite | null;
  /** The lock records above it whose hints would make reads skip a restored version. */
  readonly hints: readonly CommittedWrite[];
}

export function newestVersion(reader: MvccReader, key: Key, from = timestampMax): NewestVersion {
  const hints: CommittedWrite[] = [];
  let found = reader.seekWrite(key, from);
  while (found !== null && found.write.type !== "put" && found.write.type !== "delete") {
    if (found.write.lastChange.type !== "unknown") hints.push(found);
    found = found.commitTs === 0n ? null : reader.seekWrite(key, found.commitTs - 1n);
  }
  return { found, hints };
}

export function isSuperseded({ commitTs }: RestoredVersion, { found }: NewestVersion): boolean {
  return found !== null && found.commitTs > commitTs;
}

/** Writes a version that is not superseded. */
export function restoreVersion(
  { commitTs, key, startTs, value }: RestoredVersion,
  { found, hints }: NewestVersion,
  { now, safePoint }: RestoreTimes,
): Modify[] {
  const modifies = hints.map((hint) =>
    putWrite(key, hint.commitTs, { ...hint.write, lastChange: lastChangeUnknown }),
  );
  let shortValue = value === "separate" ? null : value;
  if (shortValue !== null && shortValue.length > shortValueBytesMax) {
    modifies.push(putValue(key, startTs, shortValue));
    shortValue = null;
  }
  // GC orders a key's records by this field, and an earlier leader may have known a later safe point.
  const restoredAbove = latest(safePoint, found?.write.restoredAbove ?? 0n);
  const write = newWrite(value === null ? "delete" : "put", startTs, shortValue);
  const kept = value === null ? { keptUntil: now + restoreWriteSpan } : {};
  modifies.push(putWrite(key, commitTs, { ...write, restoredAbove, ...kept }));
  return modifies;
}

/**
 * Leaves a superseded version out. GC finds a long value only through its write record, so the value is
 * deleted here, and a rollback record stops it if it comes later.
 */
export function discardVersion(
  reader: MvccReader,
  { commitTs, key, startTs, value }: RestoredVersion,
  restoredAbove: Timestamp,
): Modify[] {
  if (value !== "separate") return [];
  // An earlier attempt may have written the version, or discarded it.
  if (reader.seekWrite(key, commitTs)?.write.startTs === startTs) return [];
  const rollback = putWrite(key, startTs, { ...newRollback(startTs, false), restoredAbove });
  const isTaken = reader.seekWrite(key, startTs)?.commitTs === startTs;
  return [deleteValue(key, startTs), ...(isTaken ? [] : [rollback])];
}

/** Writes a separate value. With null it deletes the value of a transaction that was rolled back. */
export function restoreValue(
  reader: MvccReader,
  key: Key,
  startTs: Timestamp,
  value: Uint8Array | null,
): Modify[] {
  if (value === null) {
    const isInUse = newestVersion(reader, key).found?.write.startTs === startTs;
    return isInUse ? [] : [deleteValue(key, startTs)];
  }
  const write = reader.seekWrite(key, startTs)?.write;
  const isDiscarded =
    write?.type === "rollback" && write.startTs === startTs && write.restoredAbove !== undefined;
  return isDiscarded ? [] : [putValue(key, startTs, value)];
}

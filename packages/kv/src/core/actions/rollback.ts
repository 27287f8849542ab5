// Rolls a transaction back on one key. It writes a rollback record, so that a late prewrite cannot
// revive the transaction.
//
// A newer rollback of the same key collapses an older one, and a late optimistic prewrite then conflicts
// with the newer one. A protected rollback is never collapsed, because a pessimistic transaction may
// write beneath the rollbacks of others.

import type { Lock } from "../lock-record.ts";
import { deleteLock, deleteValue, deleteWrite, type Modify, putLock, putWrite } from "../modify.ts";
import type { Key } from "../mutation.ts";
import type { MvccReader } from "../mvcc-reader.ts";
import { err, ok, type Result } from "../result.ts";
import type { Timestamp } from "../timestamp.ts";
import { type OverlappedWrite, transactionRecord } from "../transaction-record.ts";
import { isProtectedRollback, newRollback } from "../write-record.ts";

export interface RollbackOptions {
  readonly startTs: Timestamp;
  /**
   * Protects the record from being collapsed: the key is a primary, or its prewrite may still
   * arrive.
   */
  readonly protect: boolean;
}

export interface RollbackError {
  readonly code: "committed";
  readonly key: Key;
  readonly startTs: Timestamp;
  readonly commitTs: Timestamp;
}

/** Is idempotent. Fails if the transaction has committed the key. */
export function rollback(
  reader: MvccReader,
  key: Key,
  options: RollbackOptions,
): Result<Modify[], RollbackError> {
  const { startTs } = options;
  const lock = reader.lock(key);
  const isOurs = lock !== null && lock.startTs === startTs;
  const record = transactionRecord(reader, key, startTs);
  switch (record.type) {
    case "committed":
      return err({ code: "committed", key, startTs, commitTs: record.commitTs });
    case "rolled-back":
      return ok(isOurs ? releaseLock(key, lock) : []);
    case "none": {
      const { overlapped } = record;
      if (!isOurs) return ok(forbidPrewrite(reader, key, { ...options, overlapped, held: lock }));
      return ok([
        ...rollbackRecord(key, { startTs, isProtected: isProtectedKey(key, lock), overlapped }),
        ...(options.protect ? [] : replacedRollback(reader, key, startTs)),
        ...releaseLock(key, lock),
      ]);
    }
  }
}

export interface ForbidOptions extends RollbackOptions {
  /** Another transaction's commit at this start_ts, from `transactionRecord`. */
  readonly overlapped: OverlappedWrite | null;
  /** Another transaction's lock on the key. */
  readonly held: Lock | null;
}

/**
 * Rolls back a transaction that has no lock and no record on the key, so that its prewrite fails.
 */
export function forbidPrewrite(reader: MvccReader, key: Key, options: ForbidOptions): Modify[] {
  const { startTs, protect, overlapped, held } = options;
  const isNoted = held !== null && overlapped === null;
  return [
    ...rollbackRecord(key, { startTs, isProtected: protect, overlapped }),
    ...(protect ? [] : replacedRollback(reader, key, startTs)),
    ...(isNoted ? noteInLock(key, held, startTs) : []),
  ];
}

/**
 * The primary's record decides for all keys, so a duplicate prewrite must not revive it. A
 * pipelined transaction may send any of its keys more than once. Only its own record stops the late
 * requests of a pessimistic transaction.
 */
function isProtectedKey(key: Key, lock: Lock): boolean {
  return lock.generation > 0n || lock.forUpdateTs > 0n || Buffer.compare(lock.primary, key) === 0;
}

function releaseLock(key: Key, lock: Lock): Modify[] {
  const hasLongValue = lock.type === "put" && lock.shortValue === null;
  return hasLongValue ? [deleteValue(key, lock.startTs), deleteLock(key)] : [deleteLock(key)];
}

/**
 * Another transaction's commit may already have the same timestamp, and so the same record key. The
 * rollback is then flagged in that record (an overlapped rollback), with a GC fence in case the rewrite
 * resurrects a collected record. TiKV drops an unprotected one, but then a late one-phase commit succeeds.
 */
function rollbackRecord(
  key: Key,
  rollback: {
    readonly startTs: Timestamp;
    readonly isProtected: boolean;
    readonly overlapped: OverlappedWrite | null;
  },
): Modify[] {
  const { startTs, isProtected, overlapped } = rollback;
  if (overlapped === null) return [putWrite(key, startTs, newRollback(startTs, isProtected))];
  const { write, gcFence } = overlapped;
  return [putWrite(key, startTs, { ...write, overlappedRollback: true, gcFence })];
}

function replacedRollback(reader: MvccReader, key: Key, startTs: Timestamp): Modify[] {
  const before = reader.seekWrite(key, startTs);
  if (before === null || before.write.type !== "rollback") return [];
  return isProtectedRollback(before.write) ? [] : [deleteWrite(key, before.commitTs)];
}

/**
 * Records the rollback in another transaction's async-commit lock. That transaction's computed
 * commit_ts may equal this start_ts, and its write record would overwrite the rollback record.
 */
function noteInLock(key: Key, lock: Lock, startTs: Timestamp): Modify[] {
  if (lock.secondaries === null || startTs < lock.minCommitTs) return [];
  return [putLock(key, { ...lock, rollbackTs: [...lock.rollbackTs, startTs] })];
}

// Locks a key before its transaction knows what to write, so that the transaction need not restart
// at commit (TiKV's txn/actions/acquire_pessimistic_lock.rs). Each statement of a pessimistic
// transaction reads at its own `forUpdateTs`, and the lock prevents changes to what it read.

import { versionKey } from "../data-key.ts";
import { type LastChange, lastChangeUnknown } from "../last-change.ts";
import { type Lock, newLock } from "../lock-record.ts";
import { type Modify, putLock } from "../modify.ts";
import type { Key } from "../mutation.ts";
import type { CommittedWrite, MvccReader } from "../mvcc-reader.ts";
import { err, ok, type Result } from "../result.ts";
import { type Timestamp, timestampMax } from "../timestamp.ts";
import { transactionRecord } from "../transaction-record.ts";
import { lookForPut, visiblePut } from "../visible-put.ts";
import type { VisibleRow } from "../visible-row.ts";
import type { Write } from "../write-record.ts";
import { checkConflict, type Locked, type WriteConflict } from "./check-conflict.ts";
import { inheritBounds } from "./pessimistic-prewrite.ts";

export interface PessimisticLockOptions {
  readonly primary: Key;
  readonly startTs: Timestamp;
  readonly ttlMs: bigint;
  /** The timestamp at which the statement reads. It is not before `startTs`. */
  readonly forUpdateTs: Timestamp;
  /** Zero if there is no lower bound. */
  readonly minCommitTs: Timestamp;
  /** For an insert: the request fails if the key has a value. */
  readonly shouldNotExist: boolean;
  /**
   * What to return about the key. Requesting anything, or setting an existence condition, is a read
   * at `forUpdateTs`, so the caller must raise max_ts first.
   */
  readonly read: "nothing" | "existence" | "value";
  /** Leaves a key without a value unlocked. TiKV rejects this unless `read` is `value`. */
  readonly onlyIfExists: boolean;
  /**
   * Locks the key despite a newer commit, and returns its value. The statement is then retried, and
   * no other transaction can take the key meanwhile.
   */
  readonly allowConflict: boolean;
  /** Returns whether the transaction has committed the key. The default searches the key's records. */
  readonly hasCommitted?: (() => boolean) | undefined;
}

export interface PessimisticLockResult {
  /** Empty if no lock is needed, or if a retried request finds it already there. */
  readonly modifies: readonly Modify[];
  /** Null if the key has no value or nothing was requested. For `existence`, the value is empty. */
  readonly row: VisibleRow | null;
  /** If the key was locked despite a conflict, the conflicting commit_ts. Otherwise null. */
  readonly conflictTs: Timestamp | null;
}

export type PessimisticLockError =
  | WriteConflict
  /** Another transaction holds the lock. The caller waits for it or resolves it. */
  | Locked
  /** The transaction has already prewritten the key. */
  | { readonly code: "lock-type-mismatch"; readonly key: Key; readonly lock: Lock }
  | { readonly code: "rolled-back"; readonly key: Key; readonly startTs: Timestamp }
  | { readonly code: "already-exists"; readonly key: Key; readonly existingStartTs: Timestamp };

/**
 * A transaction may lock a key again with a later `forUpdateTs`, because a retried statement reads
 * newer rows.
 */
export function acquirePessimisticLock(
  reader: MvccReader,
  key: Key,
  options: PessimisticLockOptions,
): Result<PessimisticLockResult, PessimisticLockError> {
  const { startTs, forUpdateTs, read, onlyIfExists } = options;
  const held = reader.lock(key);
  if (held !== null && held.startTs !== startTs) return err({ code: "locked", key, lock: held });
  if (held !== null && held.type !== "pessimistic") {
    return err({ code: "lock-type-mismatch", key, lock: held });
  }
  const moment =
    held === null ? lockableMoment(reader, key, options) : ok(heldMoment(held, options));
  if (!moment.ok) return moment;

  const lockTs = moment.value;
  const isConflict = lockTs > forUpdateTs;
  const isReading = options.shouldNotExist || onlyIfExists || read !== "nothing" || isConflict;
  const seen = isReading ? lookForPut(reader, key, lockTs) : null;
  const put = seen?.put ?? null;
  if (options.shouldNotExist && put !== null) {
    if (put.commitTs > forUpdateTs) return err(retry(key, startTs, put));
    return err({ code: "already-exists", key, existingStartTs: put.write.startTs });
  }
  const isWanted = held === null ? !onlyIfExists || put !== null : lockTs > held.forUpdateTs;
  const told = isConflict ? "value" : read;
  // If the last change was not looked up here, the prewrite does so when it needs it.
  const lastChange = seen?.lastChange ?? held?.lastChange ?? lastChangeUnknown;
  const lock = pessimisticLock(options, { lockTs, lastChange, held });
  return ok({
    modifies: isWanted ? [putLock(key, lock)] : [],
    row: put === null || told === "nothing" ? null : rowOf(key, put.write, told),
    conflictTs: isConflict ? lockTs : null,
  });
}

/**
 * Returns the timestamp at which an unlocked key can be locked: `forUpdateTs`, or that of a newer
 * commit if `allowConflict` is set. As in a prewrite, a newer record of any type is a conflict.
 */
function lockableMoment(
  reader: MvccReader,
  key: Key,
  { startTs, forUpdateTs, allowConflict, hasCommitted, onlyIfExists }: PessimisticLockOptions,
): Result<Timestamp, PessimisticLockError> {
  const newest = reader.seekWrite(key, timestampMax);
  const isConflict = newest !== null && newest.commitTs > forUpdateTs;
  if (isConflict) {
    // A request that arrives after its transaction's commit must not lock the key again.
    const isCommitted = () =>
      hasCommitted?.() ?? transactionRecord(reader, key, startTs).type === "committed";
    const isMissing = onlyIfExists && visiblePut(reader, key, newest.commitTs) === null;
    if (!allowConflict || isMissing || isCommitted()) return err(retry(key, startTs, newest));
  }
  const isRolledBack = checkConflict(reader.seekWrite(key, startTs), key, startTs) !== null;
  if (isRolledBack) return err({ code: "rolled-back", key, startTs });
  return ok(isConflict ? newest.commitTs : forUpdateTs);
}

/** A retried request reports the same conflict again. */
function heldMoment(held: Lock, { forUpdateTs, allowConflict }: PessimisticLockOptions): Timestamp {
  return allowConflict && held.forUpdateTs > forUpdateTs ? held.forUpdateTs : forUpdateTs;
}

function retry(key: Key, startTs: Timestamp, { commitTs, write }: CommittedWrite): WriteConflict {
  return {
    code: "write-conflict",
    reason: "pessimistic-retry",
    key,
    startTs,
    conflictStartTs: write.startTs,
    conflictCommitTs: commitTs,
  };
}

/** Builds the lock. It inherits any TTL or min_commit_ts that was pushed in the held lock. */
function pessimisticLock(
  options: PessimisticLockOptions,
  found: {
    readonly lockTs: Timestamp;
    readonly lastChange: LastChange;
    readonly held: Lock | null;
  },
): Lock {
  const { lockTs, lastChange, held } = found;
  const { primary, startTs, ttlMs, forUpdateTs, minCommitTs } = options;
  const lock = newLock({
    type: "pessimistic",
    primary,
    startTs,
    ttlMs,
    forUpdateTs: lockTs,
    minCommitTs,
    lastChange,
    lockedWithConflict: held?.lockedWithConflict ?? lockTs > forUpdateTs,
  });
  return held === null ? lock : inheritBounds(lock, held);
}

function rowOf(key: Key, write: Write, read: "existence" | "value"): VisibleRow {
  const userKey = Buffer.from(key);
  if (read === "existence") return { key: userKey, value: Buffer.alloc(0), valueKey: null };
  const { shortValue, startTs } = write;
  if (shortValue === null) return { key: userKey, value: null, valueKey: versionKey(key, startTs) };
  return { key: userKey, value: Buffer.from(shortValue), valueKey: null };
}

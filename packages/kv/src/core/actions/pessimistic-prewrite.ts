// Decides whether a pessimistic transaction may prewrite a key. A key that it has locked is safe
// from other writers, so usually only the lock is checked (TiKV's txn/actions/prewrite.rs).

import type { Lock } from "../lock-record.ts";
import type { Key } from "../mutation.ts";
import { type CommittedWrite, type MvccReader, newestWriteSince } from "../mvcc-reader.ts";
import type { Timestamp } from "../timestamp.ts";
import { checkConflict, type Locked, type WriteConflict } from "./check-conflict.ts";

export interface PessimisticPrewrite {
  /** The latest timestamp at which the transaction has locked keys. */
  readonly forUpdateTs: Timestamp;
  /**
   * - `lock`: the key was locked pessimistically, and must still be.
   * - `none`: it was not, because another locked key guards it (an index entry of a locked row).
   * - `conflict`: neither applies, so check for newer commits now.
   */
  readonly check: "lock" | "none" | "conflict";
  /** The for_update_ts that the key's lock must have, or null to accept any. */
  readonly expectedForUpdateTs: Timestamp | null;
  /** The client has sent this prewrite before. As in TiKV, a guarded key then allows no newer commit. */
  readonly isRetry: boolean;
}

/** The transaction must be rolled back, because another one may have changed the key. */
export interface PessimisticLockNotFound {
  readonly code: "pessimistic-lock-not-found";
  readonly key: Key;
  readonly startTs: Timestamp;
  readonly reason: "locked-by-other" | "locked-at-other-time" | "newer-record";
}

interface PrewrittenKey extends PessimisticPrewrite {
  readonly key: Key;
  readonly startTs: Timestamp;
  /** Another transaction's lock, or this transaction's pessimistic lock. */
  readonly held: Lock | null;
}

/** Returns null if the key may be prewritten. */
export function checkPessimisticPrewrite(
  reader: MvccReader,
  request: PrewrittenKey,
): WriteConflict | Locked | PessimisticLockNotFound | null {
  const { key, startTs, held, check, expectedForUpdateTs } = request;
  if (held !== null && held.startTs !== startTs) {
    if (check === "lock") return notFound(request, "locked-by-other");
    // Never wait for a guarded key: a TTL of 0 makes the client resolve the lock at once.
    return { code: "locked", key, lock: { ...held, ttlMs: 0n } };
  }
  if (held !== null && expectedForUpdateTs !== null && held.forUpdateTs !== expectedForUpdateTs) {
    return notFound(request, "locked-at-other-time");
  }
  switch (check) {
    case "lock":
      return held === null ? checkLostLock(reader, request) : null;
    case "none":
      return checkGuarded(reader, request);
    case "conflict": {
      const conflict = checkConflict(newestWriteSince(reader, key, startTs), key, startTs);
      if (conflict?.reason !== "optimistic") return conflict;
      return { ...conflict, reason: "lazy-uniqueness-check" };
    }
  }
}

/** Carries over the TTL and timestamps, which may have been pushed while the lock was held. */
export function inheritBounds(lock: Lock, held: Lock): Lock {
  const isPushed =
    held.ttlMs > lock.ttlMs ||
    held.minCommitTs > lock.minCommitTs ||
    held.forUpdateTs > lock.forUpdateTs;
  if (!isPushed) return lock;
  return {
    ...lock,
    ttlMs: larger(lock.ttlMs, held.ttlMs),
    minCommitTs: larger(lock.minCommitTs, held.minCommitTs),
    forUpdateTs: larger(lock.forUpdateTs, held.forUpdateTs),
  };
}

/**
 * A pessimistic lock can be lost, since it is not always replicated. That is harmless if nothing
 * was committed since it was taken. That time is lost with the lock, but it was not before
 * start_ts.
 */
function checkLostLock(reader: MvccReader, request: PrewrittenKey): PessimisticLockNotFound | null {
  const isUnchanged = newestWriteSince(reader, request.key, request.startTs) === null;
  return isUnchanged ? null : notFound(request, "newer-record");
}

/**
 * A late prewrite must not lock a key after its transaction has ended. It may be the original request,
 * which its retry has overtaken, so `isRetry` does not identify it. TiKV remembers recent commits in
 * memory. This check reads the records, and so also holds after a restart or on a new leader.
 *
 * Rollbacks of other transactions are ignored, because they can be written to a guarded key at any time.
 */
function checkGuarded(
  reader: MvccReader,
  request: PrewrittenKey,
): WriteConflict | PessimisticLockNotFound | null {
  const { key, startTs, forUpdateTs, isRetry } = request;
  let found = newestWriteSince(reader, key, startTs);
  if (found === null) return null;
  // The transaction's own commit is after `forUpdateTs`, and its rollback is at `startTs`.
  while (found !== null && found.commitTs > forUpdateTs) {
    const { commitTs, write }: CommittedWrite = found;
    const isRefused = write.type !== "rollback" && (isRetry || write.startTs === startTs);
    if (isRefused) return notFound(request, "newer-record");
    found = reader.seekWrite(key, commitTs - 1n);
  }
  return checkConflict(reader.seekWrite(key, startTs), key, startTs);
}

function notFound(
  { key, startTs }: PrewrittenKey,
  reason: PessimisticLockNotFound["reason"],
): PessimisticLockNotFound {
  return { code: "pessimistic-lock-not-found", key, startTs, reason };
}

function larger(left: bigint, right: bigint): bigint {
  return left > right ? left : right;
}

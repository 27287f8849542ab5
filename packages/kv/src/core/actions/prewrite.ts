// The first phase of a commit (Percolator, section 2.2): locks a key and stores its new value.

import type { LastChange } from "../last-change.ts";
import { type Lock, newLock } from "../lock-record.ts";
import { type Modify, putLock, putValue } from "../modify.ts";
import { type Key, longValueOf, type Mutation, shortValueOf } from "../mutation.ts";
import { type MvccReader, newestWriteSince } from "../mvcc-reader.ts";
import { err, ok, type Result } from "../result.ts";
import type { Timestamp } from "../timestamp.ts";
import { transactionRecord } from "../transaction-record.ts";
import { lastChangeBefore } from "../visible-put.ts";
import { type AsyncCommit, asyncLock } from "./asynchronous-commit.ts";
import { checkConflict, type Locked, type WriteConflict } from "./check-conflict.ts";
import {
  checkPessimisticPrewrite,
  inheritBounds,
  type PessimisticLockNotFound,
  type PessimisticPrewrite,
} from "./pessimistic-prewrite.ts";

export interface PrewriteOptions {
  readonly primary: Key;
  readonly startTs: Timestamp;
  readonly ttlMs: bigint;
  /** The number of keys in the transaction, or 0 if unknown. */
  readonly transactionSize: bigint;
  /** Zero if there is no lower bound. */
  readonly minCommitTs: Timestamp;
  /** Null for an optimistic transaction. */
  readonly pessimistic: PessimisticPrewrite | null;
  /** Null for a two-phase commit. */
  readonly asyncCommit: AsyncCommit | null;
}

export interface PrewriteResult {
  /** Empty if a retried request finds its lock or its commit already there. */
  readonly modifies: readonly Modify[];
  readonly status: PrewriteStatus;
}

export type PrewriteStatus =
  /**
   * The client must commit in a second phase. If it requested async commit, the whole transaction
   * falls back, and its other keys are prewritten without it.
   */
  | { readonly type: "locked" }
  /** Async commit: once all keys are prewritten, it is committed at their largest min_commit_ts. */
  | { readonly type: "committing"; readonly minCommitTs: Timestamp }
  /** The transaction committed, and the key was resolved before this retry arrived. */
  | { readonly type: "committed"; readonly commitTs: Timestamp };

export type PrewriteError =
  | WriteConflict
  /** Another transaction holds the lock. The caller waits for it or resolves it. */
  | Locked
  | PessimisticLockNotFound
  /** This transaction locked the key pessimistically, but now prewrites as an optimistic one. */
  | { readonly code: "lock-type-mismatch"; readonly key: Key; readonly lock: Lock };

export function prewrite(
  reader: MvccReader,
  mutation: Mutation,
  options: PrewriteOptions,
): Result<PrewriteResult, PrewriteError> {
  const { key } = mutation;
  const held = reader.lock(key);
  if (held?.startTs === options.startTs && held.type !== "pessimistic") {
    return ok({ modifies: [], status: statusOf(held) });
  }
  const refusal = checkPrewrite(reader, key, options, held);
  if (refusal === null) {
    const lastChange = lastChangeBefore(reader, mutation, held);
    const lock = prewriteLock(mutation, options, { held, lastChange });
    return ok({ modifies: lockModifies(mutation, lock), status: statusOf(lock) });
  }
  // A retry or a delayed request may arrive after its own commit, and with another protocol: if the
  // region has split since, a client that committed in one phase retries in two.
  const record = transactionRecord(reader, key, options.startTs);
  if (record.type !== "committed") return err(refusal);
  return ok({ modifies: [], status: { type: "committed", commitTs: record.commitTs } });
}

/** `held` is null, another transaction's lock, or this transaction's pessimistic lock. */
export function checkPrewrite(
  reader: MvccReader,
  key: Key,
  { startTs, pessimistic }: PrewriteOptions,
  held: Lock | null,
): PrewriteError | null {
  if (pessimistic !== null) {
    const { forUpdateTs, check, expectedForUpdateTs, isRetry } = pessimistic;
    const request = { key, held, startTs, forUpdateTs, check, expectedForUpdateTs, isRetry };
    return checkPessimisticPrewrite(reader, request);
  }
  if (held === null) return checkConflict(newestWriteSince(reader, key, startTs), key, startTs);
  return { code: held.startTs === startTs ? "lock-type-mismatch" : "locked", key, lock: held };
}

/** `held` is this transaction's pessimistic or flushed lock, which the new one replaces. */
export function prewriteLock(
  mutation: Mutation,
  options: PrewriteOptions,
  { held, lastChange }: { readonly held: Lock | null; readonly lastChange: LastChange },
): Lock {
  const { primary, startTs, ttlMs, transactionSize, minCommitTs, asyncCommit } = options;
  const asked = newLock({
    type: mutation.type,
    primary,
    startTs,
    ttlMs,
    shortValue: shortValueOf(mutation),
    transactionSize,
    minCommitTs,
    forUpdateTs: options.pessimistic?.forUpdateTs ?? 0n,
    lastChange,
  });
  const lock = held === null ? asked : inheritBounds(asked, held);
  return asyncCommit === null ? lock : (asyncLock(lock, asyncCommit) ?? lock);
}

export function lockModifies(mutation: Mutation, lock: Lock): Modify[] {
  const longValue = longValueOf(mutation);
  const value = longValue === null ? [] : [putValue(mutation.key, lock.startTs, longValue)];
  return [putLock(mutation.key, lock), ...value];
}

function statusOf(lock: Lock): PrewriteStatus {
  if (lock.secondaries === null) return { type: "locked" };
  return { type: "committing", minCommitTs: lock.minCommitTs };
}

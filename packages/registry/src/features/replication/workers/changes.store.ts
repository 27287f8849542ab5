// The durable queue of an event-based policy: one record for each tag or digest that has changed
// and is not replicated yet. A record names no content. The worker copies the current state of the
// reference, and deletes the record afterwards unless a newer change has touched it.

import { isDueAt } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { activityKey, changeKey, comparisonKey } from "../keys.store.ts";
import { findRecord, putRecord } from "../records.store.ts";

export interface NewChange {
  readonly repository: RepositoryName;
  /** A tag or a digest. */
  readonly reference: string;
  /** Wall clock time of the latest change, milliseconds since the epoch. */
  readonly changedMs: number;
  /** Set by a comparison, whose `changedMs` does not show the order of the pushes. */
  readonly pushedMs?: number;
  /** The artifact that the reference pointed to when it was last deleted, if that is known. */
  readonly deleted?: {
    readonly digest: Digest;
    readonly tags: readonly string[];
    /** It was an eStargz copy, which the tag filter does not apply to. */
    readonly isCopy?: boolean;
  };
  /** The digest of a tagged push. It matters only if the tag moves on before it is copied. */
  readonly isImplied?: boolean;
  /** See `Comparison`. */
  readonly onlyAdds?: boolean | undefined;
}

export interface Change extends NewChange {
  /** The time of the oldest change that the record stands for. */
  readonly sinceMs: number;
  /** The start timestamp of the transaction that last queued it. */
  readonly stamp: string;
  readonly failure: ChangeFailure | null;
}

export interface ChangeFailure {
  readonly message: string;
  readonly attempts: number;
  /** Wall clock; null if the execution was stopped. */
  readonly retryAtMs: number | null;
}

/** Queues the changes, oldest first. A reference that has failed before is tried again at once. */
export async function queueChanges(
  transaction: Transaction,
  policyId: number,
  changes: readonly NewChange[],
): Promise<void> {
  if (changes.length === 0) return;
  const stamp = String(transaction.startTs);
  for (const change of changes) {
    const pendingKey = changeKey(policyId, "pending", change);
    const failingKey = changeKey(policyId, "failing", change);
    const [pending, failing] = await Promise.all([
      findRecord<Change>(transaction, pendingKey),
      findRecord<Change>(transaction, failingKey),
    ]);
    const before = pending ?? failing;
    if (change.onlyAdds && before !== null) continue;
    if (failing !== null) transaction.delete(failingKey);
    const sinceMs = before?.sinceMs ?? change.changedMs;
    const deleted = change.deleted ?? before?.deleted;
    putRecord(transaction, pendingKey, { ...change, deleted, sinceMs, stamp, failure: null });
  }
  signalWork(transaction, policyId);
}

/**
 * Deletes the record, or moves it to the failing ones. Does nothing if the reference has changed
 * again since `change` was read.
 */
export async function settleChange(
  transaction: Transaction,
  policyId: number,
  settled: { readonly change: Change; readonly failure: ChangeFailure | null },
): Promise<void> {
  const { change, failure } = settled;
  const key = changeKey(policyId, change.failure === null ? "pending" : "failing", change);
  const found = await findRecord<Change>(transaction, key);
  if (found === null) return;
  if (found.stamp !== change.stamp) {
    // Everything before the newer change has arrived, so a busy tag does not appear to lag.
    if (failure === null) putRecord(transaction, key, { ...found, sinceMs: found.changedMs });
    return;
  }
  transaction.delete(key);
  if (failure === null) return;
  putRecord(transaction, changeKey(policyId, "failing", change), { ...change, failure });
}

export interface Comparison {
  readonly sinceMs: number;
  /** Events were lost, so the deleted tags are queued too. */
  readonly withDeletions: boolean;
  /** Commits were lost, so a tag that differs at the destination may be the only copy of a later push. */
  readonly onlyAdds?: boolean;
  readonly stamp: string;
}

/** Makes the worker queue every reference that the policy selects. */
export async function queueComparison(
  transaction: Transaction,
  policyId: number,
  {
    nowMs,
    withDeletions,
    onlyAdds = false,
  }: Pick<Comparison, "withDeletions" | "onlyAdds"> & { readonly nowMs: number },
): Promise<void> {
  const before = await findComparison(transaction, policyId);
  const comparison: Comparison = {
    sinceMs: before?.sinceMs ?? nowMs,
    withDeletions: withDeletions || before?.withDeletions === true,
    onlyAdds: onlyAdds && (before === null || before.onlyAdds === true),
    stamp: String(transaction.startTs),
  };
  putRecord(transaction, comparisonKey(policyId), comparison);
  signalWork(transaction, policyId);
}

export function findComparison(reader: Reader, policyId: number): Promise<Comparison | null> {
  return findRecord<Comparison>(reader, comparisonKey(policyId));
}

/** Exists while a policy has work. These records are all that an idle process polls. */
export interface Activity {
  readonly policyId: number;
  /** Wall clock; 0 for at once. */
  readonly dueMs: number;
  readonly stamp: string;
}

/**
 * Call it in every transaction that gives a policy's worker something to do. It conflicts with the
 * transaction in which the worker goes idle, so no work is overlooked.
 */
export function signalWork(transaction: Transaction, policyId: number, dueMs = 0): void {
  const activity: Activity = { policyId, dueMs, stamp: String(transaction.startTs) };
  putRecord(transaction, activityKey(policyId), activity);
}

export const retryWaitMsMax = 3_600_000;

/** Infinity stands for no retry. */
export function isRetryDueAt(retryAtMs: number, nowMs: number): boolean {
  return Number.isFinite(retryAtMs) && isDueAt(retryAtMs, retryWaitMsMax, nowMs);
}

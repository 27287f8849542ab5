// Runs a transaction with retries, and turns its commit outcome into a result.

import type { Result } from "@sampan/env";
import { err, IoError } from "@sampan/env";
import type { Outcome, Store, Timestamp, Transaction } from "@sampan/kv/txn";
import { StoreError } from "@sampan/kv/txn";

/**
 * The commit failed: either nothing was written (contended) or the outcome is unknown
 * (undetermined).
 */
export type CommitFailure = { readonly code: "contended" } | { readonly code: "undetermined" };

/** What a retried transaction body needs to know about its earlier attempts. */
export interface Attempt {
  /** An earlier attempt may have committed, so its changes may already be visible. */
  readonly mayBeDone: boolean;
  /** An earlier attempt failed. This one should take pessimistic locks (`lock` with `hot`). */
  readonly isRetry: boolean;
  /**
   * Returns true if an attempt had this start timestamp, which identifies records that store it.
   */
  isOurs(startTs: Timestamp): boolean;
}

export type Body<Value, Failure> = (
  transaction: Transaction,
  attempt: Attempt,
) => Promise<Result<Value, Failure>>;

/** The maximum number of undetermined commits before the caller gets the failure. */
export const undeterminedRunsMax = 3;

/**
 * Runs `body` in a transaction, and runs it again after an undetermined commit. The body must be
 * idempotent: a retry that finds its work done returns success, and otherwise does the work. A body
 * that returns a failure must not have written anything.
 */
export async function runTransaction<Value, Failure = never>(
  store: Pick<Store, "transact">,
  body: Body<Value, Failure>,
): Promise<Result<Value, Failure | CommitFailure>> {
  const ours = new Set<Timestamp>();
  const isOurs = (startTs: Timestamp) => ours.has(startTs);
  let runs = 0;
  for (let undetermined = 0; undetermined < undeterminedRunsMax; undetermined += 1) {
    const mayBeDone = undetermined > 0;
    const outcome = await transactInTime(store, async (transaction) => {
      runs += 1;
      const result = await body(transaction, { mayBeDone, isRetry: runs > 1, isOurs });
      // Only after the body: a pessimistic lock must come before any other use of the transaction.
      ours.add(transaction.startTs);
      return result;
    });
    if (outcome.type === "committed") return outcome.value;
    if (outcome.type === "contended") {
      return err({ code: mayBeDone ? "undetermined" : "contended" });
    }
  }
  return err({ code: "undetermined" });
}

/**
 * Turns a failure into `undetermined` if an earlier attempt may have committed. Use it where the
 * caller deletes bytes after a failure: any other failure then guarantees that no record references
 * them.
 */
export function unlessDone<Value, Failure>(
  result: Result<Value, Failure>,
  attempt: Pick<Attempt, "mayBeDone">,
): Result<Value, Failure | { readonly code: "undetermined" }> {
  return result.ok || !attempt.mayBeDone ? result : err({ code: "undetermined" });
}

/** A transaction that expired before its commit wrote nothing, so it is reported as contended. */
export async function transactInTime<T>(
  store: Pick<Store, "transact">,
  fn: (transaction: Transaction) => Promise<T>,
): Promise<Outcome<T>> {
  try {
    return await store.transact(fn);
  } catch (error) {
    if (error instanceof StoreError && error.code === "too-old") return { type: "contended" };
    throw error;
  }
}

/**
 * Returns true for an error that a background task should retry: any store or I/O error but
 * `closed`.
 */
export function isStoreFailure(error: unknown): boolean {
  if (error instanceof StoreError) return error.code !== "closed";
  return error instanceof IoError && error.code !== "closed";
}

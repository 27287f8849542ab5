// Converts kvrpcpb.KeyError to the client's errors.

import { IoError } from "@sampan/env";
import { transactionTooOldMessage } from "../../core/index.ts";
import type { KeyError, LockInfo } from "../../proto/kvrpcpb.ts";
import { TransactionError } from "./transaction-error.ts";

/**
 * The transaction's pessimistic lock expired and another client removed it. KeyError has no field
 * for this, so match the text that TiKV and Sampan's stores return.
 */
const lockGone = /pessimistic-?lock-?not-?found/i;

/**
 * Converts the first error that is not a lock. Callers should resolve locks before calling this.
 */
export function failureOf(errors: KeyError | readonly KeyError[]): TransactionError | IoError {
  const error = "locked" in errors ? errors : errors.find(({ locked }) => locked === null);
  if (error === undefined) return new TransactionError("locked", "a key is locked");
  if (error.deadlock !== null) {
    return new TransactionError(
      "deadlock",
      "deadlock: transactions are waiting for each other's locks",
    );
  }
  if (error.abort.startsWith(transactionTooOldMessage))
    return new TransactionError("too-old", error.abort);
  const isLost =
    error.conflict !== null ||
    error.txnLockNotFound !== null ||
    error.txnNotFound !== null ||
    lockGone.test(error.abort) ||
    error.retryable !== "";
  if (isLost) {
    const key = error.conflict === null ? null : Buffer.from(error.conflict.key);
    return new TransactionError(
      "conflict",
      error.retryable || "write conflict: another transaction committed first",
      key,
    );
  }
  if (error.alreadyExist !== null)
    return new TransactionError("conflict", "the key already exists");
  return new IoError("refused", error.abort || `the store rejected a key: ${namesOf(error)}`);
}

/** Returns the blocking locks, or null if any error is not a lock. */
export function locksOf(errors: readonly KeyError[]): readonly LockInfo[] | null {
  const locks = errors.flatMap(({ locked }) => (locked === null ? [] : [locked]));
  return locks.length === errors.length ? locks : null;
}

function namesOf(error: KeyError): string {
  const given = Object.entries(error).filter(([, value]) => value !== null && value !== "");
  return given.map(([name]) => name).join(", ");
}

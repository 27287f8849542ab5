// The errors of a transaction.

import { errorMessage } from "@sampan/env";

export type TransactionErrorCode =
  /** Another transaction wrote one of its keys after it began. Nothing was written; retry it. */
  | "conflict"
  /** It is in a deadlock with other transactions. Roll it back and retry. */
  | "deadlock"
  /** It timed out waiting for a locked key. */
  | "locked"
  /**
   * It may or may not have committed. Read the data before reporting an outcome, and do not retry
   * as if it had failed.
   */
  | "undetermined"
  /** It ran for too long to commit. Nothing was written. */
  | "too-old"
  /** It was already committed or rolled back. */
  | "ended";

export class TransactionError extends Error {
  override readonly name = "TransactionError";
  readonly code: TransactionErrorCode;
  /** The wire key of the conflict, or null if the store did not return one. */
  readonly key: Uint8Array | null;

  constructor(code: TransactionErrorCode, message: string, key: Uint8Array | null = null) {
    super(message);
    this.code = code;
    this.key = key;
  }
}

export function undetermined(cause: unknown): TransactionError {
  const why = errorMessage(cause);
  return new TransactionError("undetermined", `the commit outcome is unknown: ${why}`);
}

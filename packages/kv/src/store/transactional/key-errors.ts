// Converts core's errors to kvrpcpb.KeyError. Clients decide by the field that is set and, for a
// missing lock or a conflict, also by the text of `retryable`. It must therefore contain
// "TxnLockNotFound" or "write conflict" (TiKV's storage/errors.rs).

import { unreachable } from "@sampan/env";
import type {
  CommitError,
  Key,
  Lock,
  PessimisticLockError,
  PrewriteError,
  RollbackError,
  Timestamp,
  TxnStatusError,
  Wait,
} from "../../core/index.ts";
import type { Draft } from "../../proto/codec.ts";
import { type KeyError, type LockInfo, Op, WriteConflictReason } from "../../proto/kvrpcpb.ts";
import { keyHash } from "./key-hash.ts";

export type KeyRejection =
  | CommitError
  | PessimisticLockError
  | PrewriteError
  | RollbackError
  | TxnStatusError
  | {
      readonly code: "assertion-failed";
      readonly key: Key;
      readonly startTs: Timestamp;
      /** The assertion that the client sent. */
      readonly assertion: number;
      /** Zero if the key has no value. */
      readonly existingStartTs: Timestamp;
      readonly existingCommitTs: Timestamp;
    };

const reasons = {
  optimistic: WriteConflictReason.optimistic,
  "self-rolled-back": WriteConflictReason.selfRolledBack,
  "pessimistic-retry": WriteConflictReason.pessimisticRetry,
  "lazy-uniqueness-check": WriteConflictReason.lazyUniquenessCheck,
} as const;

/** These errors have no field of their own, so programs look for TiKV's name in the text. */
const abortNames = {
  committed: "Committed",
  "commit-ts-too-small": "InvalidTxnTso",
  "lock-type-mismatch": "LockTypeNotMatch",
  "pessimistic-lock-not-found": "PessimisticLockNotFound",
  "rolled-back": "PessimisticLockRolledBack",
} as const;

/** The kvrpcpb.Op for each lock type. */
export const lockTypes = {
  put: Op.put,
  delete: Op.del,
  lock: Op.lock,
  pessimistic: Op.pessimisticLock,
  shared: Op.sharedLock,
} as const;

/** `primary` is the primary key of the rejected transaction, if its request names one. */
export function keyError(refusal: KeyRejection, primary?: Key): Draft<KeyError> {
  const { key } = refusal;
  switch (refusal.code) {
    case "locked":
      return { locked: lockInfo(key, refusal.lock) };
    case "write-conflict": {
      const { startTs, conflictStartTs: conflictTs, conflictCommitTs, reason } = refusal;
      const times = `start ${startTs}, committed ${conflictCommitTs} by ${conflictTs}`;
      return {
        conflict: { startTs, conflictTs, conflictCommitTs, key, primary, reason: reasons[reason] },
        retryable: `write conflict (${reason}): ${times}, key ${hex(key)}`,
      };
    }
    case "lock-not-found":
      return {
        txnLockNotFound: { key },
        retryable: `TxnLockNotFound: start ${refusal.startTs}, key ${hex(key)}`,
      };
    case "commit-ts-expired": {
      const { startTs, commitTs: attemptedCommitTs, minCommitTs } = refusal;
      return { commitTsExpired: { startTs, attemptedCommitTs, key, minCommitTs } };
    }
    case "transaction-not-found":
      return { txnNotFound: { startTs: refusal.startTs, primaryKey: key } };
    case "primary-mismatch":
      return { primaryMismatch: { lockInfo: lockInfo(key, refusal.lock) } };
    case "already-exists":
      return { alreadyExist: { key } };
    case "assertion-failed": {
      const { code: _, ...assertionFailed } = refusal;
      return { assertionFailed };
    }
    case "committed":
    case "commit-ts-too-small":
    case "lock-type-mismatch":
    case "pessimistic-lock-not-found":
    case "rolled-back":
      return { abort: `${abortNames[refusal.code]}: key ${hex(key)}` };
    default:
      return unreachable(refusal);
  }
}

/**
 * `chain` ends with the rejected wait. The wait before it is for a key that the rejected
 * transaction holds.
 */
export function deadlockError(chain: readonly Wait[]): Draft<KeyError> {
  const refused = chain.at(-1);
  const deadlockKey = chain.at(-2)?.key;
  const deadlockKeyHash = deadlockKey === undefined ? 0n : keyHash(deadlockKey);
  const waitChain = chain.map(({ waiter: txn, holder: waitForTxn, key }) => {
    return { txn, waitForTxn, key, keyHash: keyHash(key) };
  });
  const { holder: lockTs, key: lockKey } = refused ?? {};
  return { deadlock: { lockTs, lockKey, deadlockKey, deadlockKeyHash, waitChain } };
}

export function lockInfo(key: Key, lock: Lock): Draft<LockInfo> {
  return {
    key,
    primaryLock: lock.primary,
    lockVersion: lock.startTs,
    lockTtl: lock.ttlMs,
    txnSize: lock.transactionSize,
    lockType: lockTypes[lock.type],
    lockForUpdateTs: lock.forUpdateTs,
    useAsyncCommit: lock.secondaries !== null,
    minCommitTs: lock.minCommitTs,
    secondaries: lock.secondaries ?? [],
  };
}

function hex(key: Key): string {
  return Buffer.from(key).toString("hex");
}

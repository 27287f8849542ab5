// Key errors, including the locks that a client must resolve.

import { WaitForEntry } from "../deadlock.ts";
import {
  bool,
  bytes,
  enumeration,
  harmless,
  many,
  one,
  repeated,
  string,
  uint64,
  type Values,
} from "../field.ts";
import { message } from "../message.ts";

export const Op = {
  put: 0,
  del: 1,
  lock: 2,
  rollback: 3,
  insert: 4,
  pessimisticLock: 5,
  checkNotExists: 6,
  sharedLock: 7,
  sharedPessimisticLock: 8,
} as const;

export const Assertion = {
  none: 0,
  exist: 1,
  notExist: 2,
} as const;

export const WriteConflictReason = {
  unknown: 0,
  optimistic: 1,
  pessimisticRetry: 2,
  selfRolledBack: 3,
  rcCheckTs: 4,
  lazyUniquenessCheck: 5,
  notLockedKeyConflict: 6,
} as const;

// One owner of a shared lock. It is a LockInfo without nested locks, which bounds the nesting
// depth.
const sharedLockInfo = {
  primaryLock: bytes(1),
  lockVersion: uint64(2),
  key: bytes(3),
  lockTtl: uint64(4),
  txnSize: uint64(5),
  lockType: enumeration(6),
  lockForUpdateTs: uint64(7),
  useAsyncCommit: bool(8),
  minCommitTs: uint64(9),
  secondaries: repeated(bytes(10)),
  durationToLastUpdateMs: uint64(11),
};
export interface SharedLockInfo extends Values<typeof sharedLockInfo> {}
export const SharedLockInfo = message<SharedLockInfo>("kvrpcpb.LockInfo", sharedLockInfo);

const lockInfo = { ...sharedLockInfo, sharedLockInfos: many(12, SharedLockInfo) };
export interface LockInfo extends Values<typeof lockInfo> {}
export const LockInfo = message<LockInfo>("kvrpcpb.LockInfo", lockInfo);

const writeConflict = {
  startTs: uint64(1),
  conflictTs: uint64(2),
  key: bytes(3),
  primary: bytes(4),
  conflictCommitTs: uint64(5),
  reason: enumeration(6),
};
export interface WriteConflict extends Values<typeof writeConflict> {}
export const WriteConflict = message<WriteConflict>("kvrpcpb.WriteConflict", writeConflict);

const alreadyExist = {
  key: bytes(1),
};
export interface AlreadyExist extends Values<typeof alreadyExist> {}
export const AlreadyExist = message<AlreadyExist>("kvrpcpb.AlreadyExist", alreadyExist);

const deadlock = {
  lockTs: uint64(1),
  lockKey: bytes(2),
  deadlockKeyHash: uint64(3),
  waitChain: many(4, WaitForEntry),
  deadlockKey: bytes(5),
};
export interface Deadlock extends Values<typeof deadlock> {}
export const Deadlock = message<Deadlock>("kvrpcpb.Deadlock", deadlock);

const commitTsExpired = {
  startTs: uint64(1),
  attemptedCommitTs: uint64(2),
  key: bytes(3),
  minCommitTs: uint64(4),
};
export interface CommitTsExpired extends Values<typeof commitTsExpired> {}
export const CommitTsExpired = message<CommitTsExpired>("kvrpcpb.CommitTsExpired", commitTsExpired);

const txnNotFound = {
  startTs: uint64(1),
  primaryKey: bytes(2),
};
export interface TxnNotFound extends Values<typeof txnNotFound> {}
export const TxnNotFound = message<TxnNotFound>("kvrpcpb.TxnNotFound", txnNotFound);

const commitTsTooLarge = {
  commitTs: uint64(1),
};
export interface CommitTsTooLarge extends Values<typeof commitTsTooLarge> {}
export const CommitTsTooLarge = message<CommitTsTooLarge>(
  "kvrpcpb.CommitTsTooLarge",
  commitTsTooLarge,
);

const assertionFailed = {
  startTs: uint64(1),
  key: bytes(2),
  assertion: enumeration(3),
  existingStartTs: uint64(4),
  existingCommitTs: uint64(5),
};
export interface AssertionFailed extends Values<typeof assertionFailed> {}
export const AssertionFailed = message<AssertionFailed>("kvrpcpb.AssertionFailed", assertionFailed);

const primaryMismatch = {
  lockInfo: one(1, LockInfo),
};
export interface PrimaryMismatch extends Values<typeof primaryMismatch> {}
export const PrimaryMismatch = message<PrimaryMismatch>("kvrpcpb.PrimaryMismatch", primaryMismatch);

const txnLockNotFound = {
  key: bytes(1),
};
export interface TxnLockNotFound extends Values<typeof txnLockNotFound> {}
export const TxnLockNotFound = message<TxnLockNotFound>("kvrpcpb.TxnLockNotFound", txnLockNotFound);

const lockUpgradeConflict = {
  key: bytes(1),
  startTs: uint64(2),
  ownerStartTs: uint64(3),
  reason: enumeration(4),
};
export interface LockUpgradeConflict extends Values<typeof lockUpgradeConflict> {}
export const LockUpgradeConflict = message<LockUpgradeConflict>(
  "kvrpcpb.LockUpgradeConflict",
  lockUpgradeConflict,
);

const sharedLockLost = {
  key: bytes(1),
  startTs: uint64(2),
};
export interface SharedLockLost extends Values<typeof sharedLockLost> {}
export const SharedLockLost = message<SharedLockLost>("kvrpcpb.SharedLockLost", sharedLockLost);

const keyError = {
  locked: one(1, LockInfo),
  retryable: string(2),
  abort: string(3),
  conflict: one(4, WriteConflict),
  alreadyExist: one(5, AlreadyExist),
  deadlock: one(6, Deadlock),
  commitTsExpired: one(7, CommitTsExpired),
  txnNotFound: one(8, TxnNotFound),
  commitTsTooLarge: one(9, CommitTsTooLarge),
  assertionFailed: one(10, AssertionFailed),
  primaryMismatch: one(11, PrimaryMismatch),
  txnLockNotFound: one(12, TxnLockNotFound),
  lockUpgradeConflict: one(13, LockUpgradeConflict),
  sharedLockLost: one(14, SharedLockLost),
};
export interface KeyError extends Values<typeof keyError> {}
export const KeyError = message<KeyError>("kvrpcpb.KeyError", keyError);

const kvPair = {
  error: harmless(one(1, KeyError), "Only responses have it."),
  key: bytes(2),
  value: bytes(3),
  commitTs: harmless(uint64(4), "Only responses have it."),
};
export interface KvPair extends Values<typeof kvPair> {}
export const KvPair = message<KvPair>("kvrpcpb.KvPair", kvPair);

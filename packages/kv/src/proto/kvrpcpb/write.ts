// The writes of a transaction: locks, then a commit or a rollback.

import * as errorpb from "../errorpb.ts";
import {
  bool,
  bytes,
  enumeration,
  harmless,
  int64,
  many,
  one,
  refused,
  repeated,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message, strictMessage } from "../message.ts";
import { Context } from "./context.ts";
import { KeyError } from "./key-error.ts";

export const AssertionLevel = {
  off: 0,
  fast: 1,
  strict: 2,
} as const;

export const PrewriteRequestPessimisticAction = {
  skipPessimisticCheck: 0,
  doPessimisticCheck: 1,
  doConstraintCheck: 2,
} as const;

export const PessimisticLockWakeUpMode = {
  wakeUpModeNormal: 0,
  wakeUpModeForceLock: 1,
} as const;

export const PessimisticLockKeyResultType = {
  lockResultNormal: 0,
  lockResultLockedWithConflict: 1,
  lockResultFailed: 2,
} as const;

export const CommitRole = {
  unknown: 0,
  primary: 1,
  secondary: 2,
} as const;

const mutation = {
  op: enumeration(1),
  key: bytes(2),
  value: bytes(3),
  assertion: enumeration(4),
};
export interface Mutation extends Values<typeof mutation> {}
export const Mutation = strictMessage<Mutation>("kvrpcpb.Mutation", mutation);

const forUpdateTSConstraint = {
  index: uint32(1),
  expectedForUpdateTs: uint64(2),
};
export interface ForUpdateTSConstraint extends Values<typeof forUpdateTSConstraint> {}
export const ForUpdateTSConstraint = strictMessage<ForUpdateTSConstraint>(
  "kvrpcpb.PrewriteRequest.ForUpdateTSConstraint",
  forUpdateTSConstraint,
);

const prewriteRequest = {
  context: one(1, Context),
  mutations: many(2, Mutation),
  primaryLock: bytes(3),
  startVersion: uint64(4),
  lockTtl: uint64(5),
  skipConstraintCheck: harmless(
    bool(6),
    "It saves time where there can be no conflict. The checks run anyway.",
  ),
  pessimisticActions: repeated(enumeration(7)),
  txnSize: uint64(8),
  forUpdateTs: uint64(9),
  minCommitTs: uint64(10),
  useAsyncCommit: bool(11),
  secondaries: repeated(bytes(12)),
  tryOnePc: bool(13),
  maxCommitTs: uint64(14),
  assertionLevel: enumeration(15),
  forUpdateTsConstraints: many(16, ForUpdateTSConstraint),
  txnFileChunks: refused(100),
};
export interface PrewriteRequest extends Values<typeof prewriteRequest> {}
export const PrewriteRequest = strictMessage<PrewriteRequest>(
  "kvrpcpb.PrewriteRequest",
  prewriteRequest,
);

const prewriteResponse = {
  regionError: one(1, errorpb.RegionError),
  errors: many(2, KeyError),
  minCommitTs: uint64(3),
  onePcCommitTs: uint64(4),
};
export interface PrewriteResponse extends Values<typeof prewriteResponse> {}
export const PrewriteResponse = message<PrewriteResponse>(
  "kvrpcpb.PrewriteResponse",
  prewriteResponse,
);

const pessimisticLockRequest = {
  context: one(1, Context),
  mutations: many(2, Mutation),
  primaryLock: bytes(3),
  startVersion: uint64(4),
  lockTtl: uint64(5),
  forUpdateTs: uint64(6),
  isFirstLock: bool(7),
  waitTimeout: int64(8),
  force: harmless(bool(9), "It is deprecated, and TiKV ignores it too."),
  returnValues: bool(10),
  minCommitTs: uint64(11),
  checkExistence: bool(12),
  lockOnlyIfExists: bool(13),
  wakeUpMode: enumeration(14),
};
export interface PessimisticLockRequest extends Values<typeof pessimisticLockRequest> {}
export const PessimisticLockRequest = strictMessage<PessimisticLockRequest>(
  "kvrpcpb.PessimisticLockRequest",
  pessimisticLockRequest,
);

const pessimisticLockKeyResult = {
  type: enumeration(1),
  value: bytes(2),
  existence: bool(3),
  lockedWithConflictTs: uint64(4),
  skipResolvingLock: bool(11),
};
export interface PessimisticLockKeyResult extends Values<typeof pessimisticLockKeyResult> {}
export const PessimisticLockKeyResult = message<PessimisticLockKeyResult>(
  "kvrpcpb.PessimisticLockKeyResult",
  pessimisticLockKeyResult,
);

const pessimisticLockResponse = {
  regionError: one(1, errorpb.RegionError),
  errors: many(2, KeyError),
  values: repeated(bytes(5)),
  notFounds: repeated(bool(6)),
  results: many(8, PessimisticLockKeyResult),
};
export interface PessimisticLockResponse extends Values<typeof pessimisticLockResponse> {}
export const PessimisticLockResponse = message<PessimisticLockResponse>(
  "kvrpcpb.PessimisticLockResponse",
  pessimisticLockResponse,
);

const pessimisticRollbackRequest = {
  context: one(1, Context),
  startVersion: uint64(2),
  forUpdateTs: uint64(3),
  keys: repeated(bytes(4)),
};
export interface PessimisticRollbackRequest extends Values<typeof pessimisticRollbackRequest> {}
export const PessimisticRollbackRequest = strictMessage<PessimisticRollbackRequest>(
  "kvrpcpb.PessimisticRollbackRequest",
  pessimisticRollbackRequest,
);

const pessimisticRollbackResponse = {
  regionError: one(1, errorpb.RegionError),
  errors: many(2, KeyError),
};
export interface PessimisticRollbackResponse extends Values<typeof pessimisticRollbackResponse> {}
export const PessimisticRollbackResponse = message<PessimisticRollbackResponse>(
  "kvrpcpb.PessimisticRollbackResponse",
  pessimisticRollbackResponse,
);

const txnHeartBeatRequest = {
  context: one(1, Context),
  primaryLock: bytes(2),
  startVersion: uint64(3),
  adviseLockTtl: uint64(4),
  minCommitTs: uint64(5),
  isTxnFile: refused(100),
};
export interface TxnHeartBeatRequest extends Values<typeof txnHeartBeatRequest> {}
export const TxnHeartBeatRequest = strictMessage<TxnHeartBeatRequest>(
  "kvrpcpb.TxnHeartBeatRequest",
  txnHeartBeatRequest,
);

const txnHeartBeatResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
  lockTtl: uint64(3),
};
export interface TxnHeartBeatResponse extends Values<typeof txnHeartBeatResponse> {}
export const TxnHeartBeatResponse = message<TxnHeartBeatResponse>(
  "kvrpcpb.TxnHeartBeatResponse",
  txnHeartBeatResponse,
);

const forLogs = "TiKV uses it only to report a lock that is missing.";

const commitRequest = {
  context: one(1, Context),
  startVersion: uint64(2),
  keys: repeated(bytes(3)),
  commitVersion: uint64(4),
  commitRole: harmless(enumeration(6), forLogs),
  primaryKey: harmless(bytes(7), forLogs),
  useAsyncCommit: harmless(bool(8), forLogs),
  isTxnFile: refused(100),
};
export interface CommitRequest extends Values<typeof commitRequest> {}
export const CommitRequest = strictMessage<CommitRequest>("kvrpcpb.CommitRequest", commitRequest);

const commitResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
  commitVersion: uint64(3),
};
export interface CommitResponse extends Values<typeof commitResponse> {}
export const CommitResponse = message<CommitResponse>("kvrpcpb.CommitResponse", commitResponse);

const batchRollbackRequest = {
  context: one(1, Context),
  startVersion: uint64(2),
  keys: repeated(bytes(3)),
  isTxnFile: refused(100),
};
export interface BatchRollbackRequest extends Values<typeof batchRollbackRequest> {}
export const BatchRollbackRequest = strictMessage<BatchRollbackRequest>(
  "kvrpcpb.BatchRollbackRequest",
  batchRollbackRequest,
);

const batchRollbackResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
};
export interface BatchRollbackResponse extends Values<typeof batchRollbackResponse> {}
export const BatchRollbackResponse = message<BatchRollbackResponse>(
  "kvrpcpb.BatchRollbackResponse",
  batchRollbackResponse,
);

const cleanupRequest = {
  context: one(1, Context),
  key: bytes(2),
  startVersion: uint64(3),
  currentTs: uint64(4),
};
export interface CleanupRequest extends Values<typeof cleanupRequest> {}
export const CleanupRequest = strictMessage<CleanupRequest>(
  "kvrpcpb.CleanupRequest",
  cleanupRequest,
);

const cleanupResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
  commitVersion: uint64(3),
};
export interface CleanupResponse extends Values<typeof cleanupResponse> {}
export const CleanupResponse = message<CleanupResponse>("kvrpcpb.CleanupResponse", cleanupResponse);

const flushRequest = {
  context: one(1, Context),
  mutations: many(2, Mutation),
  primaryKey: bytes(3),
  startTs: uint64(4),
  minCommitTs: uint64(5),
  generation: uint64(6),
  lockTtl: uint64(7),
  assertionLevel: enumeration(8),
};
export interface FlushRequest extends Values<typeof flushRequest> {}
export const FlushRequest = strictMessage<FlushRequest>("kvrpcpb.FlushRequest", flushRequest);

const flushResponse = {
  regionError: one(1, errorpb.RegionError),
  errors: many(2, KeyError),
};
export interface FlushResponse extends Values<typeof flushResponse> {}
export const FlushResponse = message<FlushResponse>("kvrpcpb.FlushResponse", flushResponse);

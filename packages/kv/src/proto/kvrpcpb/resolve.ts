// Requests that check a transaction's status and resolve its locks.

import { orEncoded } from "../encoded.ts";
import * as errorpb from "../errorpb.ts";
import {
  bool,
  bytes,
  enumeration,
  harmless,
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
import { KeyError, LockInfo } from "./key-error.ts";

export const Action = {
  noAction: 0,
  ttlExpireRollback: 1,
  lockNotExistRollback: 2,
  minCommitTSPushed: 3,
  ttlExpirePessimisticRollback: 4,
  lockNotExistDoNothing: 5,
} as const;

const txnInfo = {
  txn: uint64(1),
  status: uint64(2),
  isTxnFile: refused(100),
};
export interface TxnInfo extends Values<typeof txnInfo> {}
export const TxnInfo = strictMessage<TxnInfo>("kvrpcpb.TxnInfo", txnInfo);

const txnStatus = {
  startTs: uint64(1),
  minCommitTs: uint64(2),
  commitTs: uint64(3),
  rolledBack: harmless(bool(4), "The store keeps only a bound of the commit timestamp."),
  isCompleted: bool(5),
};
export interface TxnStatus extends Values<typeof txnStatus> {}
export const TxnStatus = message<TxnStatus>("kvrpcpb.TxnStatus", txnStatus);

const checkTxnStatusRequest = {
  context: one(1, Context),
  primaryKey: bytes(2),
  lockTs: uint64(3),
  callerStartTs: uint64(4),
  currentTs: uint64(5),
  rollbackIfNotExist: bool(6),
  forceSyncCommit: bool(7),
  resolvingPessimisticLock: bool(8),
  verifyIsPrimary: bool(9),
  isTxnFile: refused(100),
};
export interface CheckTxnStatusRequest extends Values<typeof checkTxnStatusRequest> {}
export const CheckTxnStatusRequest = strictMessage<CheckTxnStatusRequest>(
  "kvrpcpb.CheckTxnStatusRequest",
  checkTxnStatusRequest,
);

const checkTxnStatusResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
  lockTtl: uint64(3),
  commitVersion: uint64(4),
  action: enumeration(5),
  lockInfo: one(6, LockInfo),
};
export interface CheckTxnStatusResponse extends Values<typeof checkTxnStatusResponse> {}
export const CheckTxnStatusResponse = message<CheckTxnStatusResponse>(
  "kvrpcpb.CheckTxnStatusResponse",
  checkTxnStatusResponse,
);

const checkSecondaryLocksRequest = {
  context: one(1, Context),
  keys: repeated(bytes(2)),
  startVersion: uint64(3),
};
export interface CheckSecondaryLocksRequest extends Values<typeof checkSecondaryLocksRequest> {}
export const CheckSecondaryLocksRequest = strictMessage<CheckSecondaryLocksRequest>(
  "kvrpcpb.CheckSecondaryLocksRequest",
  checkSecondaryLocksRequest,
);

const checkSecondaryLocksResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
  locks: many(3, LockInfo),
  commitTs: uint64(4),
};
export interface CheckSecondaryLocksResponse extends Values<typeof checkSecondaryLocksResponse> {}
export const CheckSecondaryLocksResponse = message<CheckSecondaryLocksResponse>(
  "kvrpcpb.CheckSecondaryLocksResponse",
  checkSecondaryLocksResponse,
);

const scanLockRequest = {
  context: one(1, Context),
  maxVersion: uint64(2),
  startKey: bytes(3),
  limit: uint32(4),
  endKey: bytes(5),
};
export interface ScanLockRequest extends Values<typeof scanLockRequest> {}
export const ScanLockRequest = strictMessage<ScanLockRequest>(
  "kvrpcpb.ScanLockRequest",
  scanLockRequest,
);

const scanLockResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
  locks: many(3, LockInfo),
};
export interface ScanLockResponse extends Values<typeof scanLockResponse> {}
export const ScanLockResponse = orEncoded(
  message<ScanLockResponse>("kvrpcpb.ScanLockResponse", scanLockResponse),
);

const resolveLockRequest = {
  context: one(1, Context),
  startVersion: uint64(2),
  commitVersion: uint64(3),
  txnInfos: many(4, TxnInfo),
  keys: repeated(bytes(5)),
  isAsync: harmless(
    bool(6),
    "It permits an early response. The store responds when it has finished.",
  ),
  isTxnFile: refused(100),
};
export interface ResolveLockRequest extends Values<typeof resolveLockRequest> {}
export const ResolveLockRequest = strictMessage<ResolveLockRequest>(
  "kvrpcpb.ResolveLockRequest",
  resolveLockRequest,
);

const resolveLockResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
};
export interface ResolveLockResponse extends Values<typeof resolveLockResponse> {}
export const ResolveLockResponse = message<ResolveLockResponse>(
  "kvrpcpb.ResolveLockResponse",
  resolveLockResponse,
);

const broadcastTxnStatusRequest = {
  context: one(1, Context),
  txnStatus: many(2, TxnStatus),
};
export interface BroadcastTxnStatusRequest extends Values<typeof broadcastTxnStatusRequest> {}
export const BroadcastTxnStatusRequest = message<BroadcastTxnStatusRequest>(
  "kvrpcpb.BroadcastTxnStatusRequest",
  broadcastTxnStatusRequest,
);

const broadcastTxnStatusResponse = {};
export interface BroadcastTxnStatusResponse extends Values<typeof broadcastTxnStatusResponse> {}
export const BroadcastTxnStatusResponse = message<BroadcastTxnStatusResponse>(
  "kvrpcpb.BroadcastTxnStatusResponse",
  broadcastTxnStatusResponse,
);

// Requests about ranges, regions and the store itself.

import * as errorpb from "../errorpb.ts";
import {
  bool,
  bytes,
  enumeration,
  int32,
  many,
  one,
  repeated,
  string,
  uint64,
  type Values,
} from "../field.ts";
import { message, strictMessage } from "../message.ts";
import * as metapb from "../metapb.ts";
import { Context, KeyRange } from "./context.ts";
import { KeyError } from "./key-error.ts";

const healthFeedback = {
  storeId: uint64(1),
  feedbackSeqNo: uint64(2),
  slowScore: int32(3),
};
export interface HealthFeedback extends Values<typeof healthFeedback> {}
export const HealthFeedback = message<HealthFeedback>("kvrpcpb.HealthFeedback", healthFeedback);

const mvccWrite = {
  type: enumeration(1),
  startTs: uint64(2),
  commitTs: uint64(3),
  shortValue: bytes(4),
  hasOverlappedRollback: bool(5),
  hasGcFence: bool(6),
  gcFence: uint64(7),
  lastChangeTs: uint64(8),
  versionsToLastChange: uint64(9),
};
export interface MvccWrite extends Values<typeof mvccWrite> {}
export const MvccWrite = message<MvccWrite>("kvrpcpb.MvccWrite", mvccWrite);

const mvccValue = {
  startTs: uint64(1),
  value: bytes(2),
};
export interface MvccValue extends Values<typeof mvccValue> {}
export const MvccValue = message<MvccValue>("kvrpcpb.MvccValue", mvccValue);

const mvccLock = {
  type: enumeration(1),
  startTs: uint64(2),
  primary: bytes(3),
  shortValue: bytes(4),
  ttl: uint64(5),
  forUpdateTs: uint64(6),
  txnSize: uint64(7),
  useAsyncCommit: bool(8),
  secondaries: repeated(bytes(9)),
  rollbackTs: repeated(uint64(10)),
  lastChangeTs: uint64(11),
  versionsToLastChange: uint64(12),
};
export interface MvccLock extends Values<typeof mvccLock> {}
export const MvccLock = message<MvccLock>("kvrpcpb.MvccLock", mvccLock);

const mvccInfo = {
  lock: one(1, MvccLock),
  writes: many(2, MvccWrite),
  values: many(3, MvccValue),
};
export interface MvccInfo extends Values<typeof mvccInfo> {}
export const MvccInfo = message<MvccInfo>("kvrpcpb.MvccInfo", mvccInfo);

const gCRequest = {
  context: one(1, Context),
  safePoint: uint64(2),
};
export interface GCRequest extends Values<typeof gCRequest> {}
export const GCRequest = strictMessage<GCRequest>("kvrpcpb.GCRequest", gCRequest);

const gCResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
};
export interface GCResponse extends Values<typeof gCResponse> {}
export const GCResponse = message<GCResponse>("kvrpcpb.GCResponse", gCResponse);

const deleteRangeRequest = {
  context: one(1, Context),
  startKey: bytes(2),
  endKey: bytes(3),
  notifyOnly: bool(4),
};
export interface DeleteRangeRequest extends Values<typeof deleteRangeRequest> {}
export const DeleteRangeRequest = strictMessage<DeleteRangeRequest>(
  "kvrpcpb.DeleteRangeRequest",
  deleteRangeRequest,
);

const deleteRangeResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
};
export interface DeleteRangeResponse extends Values<typeof deleteRangeResponse> {}
export const DeleteRangeResponse = message<DeleteRangeResponse>(
  "kvrpcpb.DeleteRangeResponse",
  deleteRangeResponse,
);

const unsafeDestroyRangeRequest = {
  context: one(1, Context),
  startKey: bytes(2),
  endKey: bytes(3),
};
export interface UnsafeDestroyRangeRequest extends Values<typeof unsafeDestroyRangeRequest> {}
export const UnsafeDestroyRangeRequest = strictMessage<UnsafeDestroyRangeRequest>(
  "kvrpcpb.UnsafeDestroyRangeRequest",
  unsafeDestroyRangeRequest,
);

const unsafeDestroyRangeResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
};
export interface UnsafeDestroyRangeResponse extends Values<typeof unsafeDestroyRangeResponse> {}
export const UnsafeDestroyRangeResponse = message<UnsafeDestroyRangeResponse>(
  "kvrpcpb.UnsafeDestroyRangeResponse",
  unsafeDestroyRangeResponse,
);

const splitRegionRequest = {
  context: one(1, Context),
  splitKeys: repeated(bytes(3)),
  isRawKv: bool(4),
  /** Older clients send this one key instead. */
  splitKey: bytes(2),
};
export interface SplitRegionRequest extends Values<typeof splitRegionRequest> {}
export const SplitRegionRequest = strictMessage<SplitRegionRequest>(
  "kvrpcpb.SplitRegionRequest",
  splitRegionRequest,
);

const splitRegionResponse = {
  regionError: one(1, errorpb.RegionError),
  regions: many(4, metapb.Region),
  errors: many(100, KeyError),
};
export interface SplitRegionResponse extends Values<typeof splitRegionResponse> {}
export const SplitRegionResponse = message<SplitRegionResponse>(
  "kvrpcpb.SplitRegionResponse",
  splitRegionResponse,
);

const storeSafeTSRequest = {
  keyRange: one(1, KeyRange),
};
export interface StoreSafeTSRequest extends Values<typeof storeSafeTSRequest> {}
export const StoreSafeTSRequest = strictMessage<StoreSafeTSRequest>(
  "kvrpcpb.StoreSafeTSRequest",
  storeSafeTSRequest,
);

const storeSafeTSResponse = {
  safeTs: uint64(1),
};
export interface StoreSafeTSResponse extends Values<typeof storeSafeTSResponse> {}
export const StoreSafeTSResponse = message<StoreSafeTSResponse>(
  "kvrpcpb.StoreSafeTSResponse",
  storeSafeTSResponse,
);

const getHealthFeedbackRequest = {
  context: one(1, Context),
};
export interface GetHealthFeedbackRequest extends Values<typeof getHealthFeedbackRequest> {}
export const GetHealthFeedbackRequest = message<GetHealthFeedbackRequest>(
  "kvrpcpb.GetHealthFeedbackRequest",
  getHealthFeedbackRequest,
);

const getHealthFeedbackResponse = {
  regionError: one(1, errorpb.RegionError),
  healthFeedback: one(2, HealthFeedback),
};
export interface GetHealthFeedbackResponse extends Values<typeof getHealthFeedbackResponse> {}
export const GetHealthFeedbackResponse = message<GetHealthFeedbackResponse>(
  "kvrpcpb.GetHealthFeedbackResponse",
  getHealthFeedbackResponse,
);

const mvccGetByKeyRequest = {
  context: one(1, Context),
  key: bytes(2),
};
export interface MvccGetByKeyRequest extends Values<typeof mvccGetByKeyRequest> {}
export const MvccGetByKeyRequest = strictMessage<MvccGetByKeyRequest>(
  "kvrpcpb.MvccGetByKeyRequest",
  mvccGetByKeyRequest,
);

const mvccGetByKeyResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
  info: one(3, MvccInfo),
};
export interface MvccGetByKeyResponse extends Values<typeof mvccGetByKeyResponse> {}
export const MvccGetByKeyResponse = message<MvccGetByKeyResponse>(
  "kvrpcpb.MvccGetByKeyResponse",
  mvccGetByKeyResponse,
);

const mvccGetByStartTsRequest = { context: one(1, Context), startTs: uint64(2) };
export interface MvccGetByStartTsRequest extends Values<typeof mvccGetByStartTsRequest> {}
export const MvccGetByStartTsRequest = strictMessage<MvccGetByStartTsRequest>(
  "kvrpcpb.MvccGetByStartTsRequest",
  mvccGetByStartTsRequest,
);

const mvccGetByStartTsResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
  key: bytes(3),
  info: one(4, MvccInfo),
};
export interface MvccGetByStartTsResponse extends Values<typeof mvccGetByStartTsResponse> {}
export const MvccGetByStartTsResponse = message<MvccGetByStartTsResponse>(
  "kvrpcpb.MvccGetByStartTsResponse",
  mvccGetByStartTsResponse,
);

// The envelope of a coprocessor request. Its `data` is one of the messages in tipb.ts.

import * as errorpb from "./errorpb.ts";
import {
  bytes,
  harmless,
  int64,
  many,
  one,
  refused,
  string,
  uint64,
  type Values,
} from "./field.ts";
import { Context, LockInfo } from "./kvrpcpb.ts";
import { message, strictMessage } from "./message.ts";
import * as metapb from "./metapb.ts";

export const RequestType = { dag: 103n, analyze: 104n, checksum: 105n } as const;

const keyRange = {
  start: bytes(1),
  end: bytes(2),
};
export interface KeyRange extends Values<typeof keyRange> {}
export const KeyRange = strictMessage<KeyRange>("coprocessor.KeyRange", keyRange);

const storeBatchTask = {
  regionId: uint64(1),
  regionEpoch: one(2, metapb.RegionEpoch),
  peer: one(3, metapb.Peer),
  ranges: many(4, KeyRange),
  taskId: uint64(5),
  versionedRanges: refused(6),
  bucketsVersion: harmless(7, "Regions have no buckets."),
};
export interface StoreBatchTask extends Values<typeof storeBatchTask> {}
/** The same request, for another region of the store. */
export const StoreBatchTask = strictMessage<StoreBatchTask>(
  "coprocessor.StoreBatchTask",
  storeBatchTask,
);

const uncached = "The store always returns the rows, and never marks them as cacheable.";

const diagnostic = "It only asks for traces, or labels logs.";

const request = {
  context: one(1, Context),
  tp: int64(2),
  data: bytes(3),
  ranges: many(4, KeyRange),
  startTs: uint64(7),
  pagingSize: uint64(10),
  tasks: many(11, StoreBatchTask),
  isCacheEnabled: harmless(5, uncached),
  cacheIfMatchVersion: harmless(6, uncached),
  schemaVer: harmless(8, "It is for stores that keep a schema. The plan describes its columns."),
  isTraceEnabled: harmless(9, diagnostic),
  connectionId: harmless(12, diagnostic),
  connectionAlias: harmless(13, diagnostic),
  tableShardInfos: refused(14),
  versionedRanges: refused(15),
  maxKeysRead: harmless(16, "It permits an early stop. TiDB enforces the limit itself."),
  pagingSizeBytes: harmless(17, "It permits shorter pages."),
  allowBatchTaskDataMerge: harmless(
    18,
    "It permits merged results, and clients accept separate ones too.",
  ),
  executeBatchTasksSerially: harmless(19, "The tasks always run one at a time."),
};
export interface Request extends Values<typeof request> {}
export const Request = strictMessage<Request>("coprocessor.Request", request);

const timeDetail = {
  waitWallTimeMs: uint64(1),
  processWallTimeMs: uint64(2),
};
export interface TimeDetail extends Values<typeof timeDetail> {}
export const TimeDetail = message<TimeDetail>("kvrpcpb.TimeDetail", timeDetail);

const timeDetailV2 = {
  waitWallTimeNs: uint64(1),
  processWallTimeNs: uint64(2),
};
export interface TimeDetailV2 extends Values<typeof timeDetailV2> {}
export const TimeDetailV2 = message<TimeDetailV2>("kvrpcpb.TimeDetailV2", timeDetailV2);

const scanDetailV2 = {
  processedVersions: uint64(1),
  totalVersions: uint64(2),
  processedVersionsSize: uint64(8),
};
export interface ScanDetailV2 extends Values<typeof scanDetailV2> {}
export const ScanDetailV2 = message<ScanDetailV2>("kvrpcpb.ScanDetailV2", scanDetailV2);

const execDetailsV2 = {
  timeDetail: one(1, TimeDetail),
  scanDetailV2: one(2, ScanDetailV2),
  timeDetailV2: one(4, TimeDetailV2),
};
export interface ExecDetailsV2 extends Values<typeof execDetailsV2> {}
export const ExecDetailsV2 = message<ExecDetailsV2>("kvrpcpb.ExecDetailsV2", execDetailsV2);

const storeBatchTaskResponse = {
  data: bytes(1),
  regionError: one(2, errorpb.RegionError),
  locked: one(3, LockInfo),
  otherError: string(4),
  taskId: uint64(5),
  execDetailsV2: one(6, ExecDetailsV2),
};
export interface StoreBatchTaskResponse extends Values<typeof storeBatchTaskResponse> {}
export const StoreBatchTaskResponse = message<StoreBatchTaskResponse>(
  "coprocessor.StoreBatchTaskResponse",
  storeBatchTaskResponse,
);

const response = {
  data: bytes(1),
  regionError: one(2, errorpb.RegionError),
  locked: one(3, LockInfo),
  otherError: string(4),
  /** The keys that a page covers. It is null on the last page. */
  range: one(5, KeyRange),
  execDetailsV2: one(11, ExecDetailsV2),
  batchResponses: many(13, StoreBatchTaskResponse),
};
export interface Response extends Values<typeof response> {}
/** It has none of the cache fields, so TiDB never reuses a result. */
export const Response = message<Response>("coprocessor.Response", response);

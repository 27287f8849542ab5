// Reads at a timestamp.

import { orEncoded } from "../encoded.ts";
import * as errorpb from "../errorpb.ts";
import { bool, bytes, many, one, repeated, uint32, uint64, type Values } from "../field.ts";
import { message, strictMessage } from "../message.ts";
import { Context } from "./context.ts";
import { KeyError, KvPair } from "./key-error.ts";

const getRequest = {
  context: one(1, Context),
  key: bytes(2),
  version: uint64(3),
  needCommitTs: bool(4),
};
export interface GetRequest extends Values<typeof getRequest> {}
export const GetRequest = strictMessage<GetRequest>("kvrpcpb.GetRequest", getRequest);

const getResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
  value: bytes(3),
  notFound: bool(4),
  commitTs: uint64(7),
};
export interface GetResponse extends Values<typeof getResponse> {}
export const GetResponse = message<GetResponse>("kvrpcpb.GetResponse", getResponse);

const batchGetRequest = {
  context: one(1, Context),
  keys: repeated(bytes(2)),
  version: uint64(3),
  needCommitTs: bool(4),
};
export interface BatchGetRequest extends Values<typeof batchGetRequest> {}
export const BatchGetRequest = strictMessage<BatchGetRequest>(
  "kvrpcpb.BatchGetRequest",
  batchGetRequest,
);

const batchGetResponse = {
  regionError: one(1, errorpb.RegionError),
  pairs: many(2, KvPair),
  error: one(5, KeyError),
};
export interface BatchGetResponse extends Values<typeof batchGetResponse> {}
export const BatchGetResponse = orEncoded(
  message<BatchGetResponse>("kvrpcpb.BatchGetResponse", batchGetResponse),
);

const scanRequest = {
  context: one(1, Context),
  startKey: bytes(2),
  limit: uint32(3),
  version: uint64(4),
  keyOnly: bool(5),
  reverse: bool(6),
  endKey: bytes(7),
  sampleStep: uint32(8),
};
export interface ScanRequest extends Values<typeof scanRequest> {}
export const ScanRequest = strictMessage<ScanRequest>("kvrpcpb.ScanRequest", scanRequest);

const scanResponse = {
  regionError: one(1, errorpb.RegionError),
  pairs: many(2, KvPair),
  error: one(3, KeyError),
};
export interface ScanResponse extends Values<typeof scanResponse> {}
export const ScanResponse = orEncoded(message<ScanResponse>("kvrpcpb.ScanResponse", scanResponse));

const bufferBatchGetRequest = {
  context: one(1, Context),
  keys: repeated(bytes(2)),
  version: uint64(3),
};
export interface BufferBatchGetRequest extends Values<typeof bufferBatchGetRequest> {}
export const BufferBatchGetRequest = strictMessage<BufferBatchGetRequest>(
  "kvrpcpb.BufferBatchGetRequest",
  bufferBatchGetRequest,
);

const bufferBatchGetResponse = {
  regionError: one(1, errorpb.RegionError),
  error: one(2, KeyError),
  pairs: many(3, KvPair),
};
export interface BufferBatchGetResponse extends Values<typeof bufferBatchGetResponse> {}
export const BufferBatchGetResponse = message<BufferBatchGetResponse>(
  "kvrpcpb.BufferBatchGetResponse",
  bufferBatchGetResponse,
);

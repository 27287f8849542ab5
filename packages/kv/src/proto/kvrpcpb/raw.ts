// RawKV requests, which use no transactions.

import { orEncoded } from "../encoded.ts";
import * as errorpb from "../errorpb.ts";
import {
  bool,
  bytes,
  enumeration,
  many,
  one,
  repeated,
  string,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message, strictMessage } from "../message.ts";
import { Context, KeyRange } from "./context.ts";
import { KvPair } from "./key-error.ts";

export const ChecksumAlgorithm = {
  crc64Xor: 0,
} as const;

const rawGetRequest = {
  context: one(1, Context),
  key: bytes(2),
  cf: string(3),
};
export interface RawGetRequest extends Values<typeof rawGetRequest> {}
export const RawGetRequest = strictMessage<RawGetRequest>("kvrpcpb.RawGetRequest", rawGetRequest);

const rawGetResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
  value: bytes(3),
  notFound: bool(4),
};
export interface RawGetResponse extends Values<typeof rawGetResponse> {}
export const RawGetResponse = message<RawGetResponse>("kvrpcpb.RawGetResponse", rawGetResponse);

const rawBatchGetRequest = {
  context: one(1, Context),
  keys: repeated(bytes(2)),
  cf: string(3),
};
export interface RawBatchGetRequest extends Values<typeof rawBatchGetRequest> {}
export const RawBatchGetRequest = strictMessage<RawBatchGetRequest>(
  "kvrpcpb.RawBatchGetRequest",
  rawBatchGetRequest,
);

const rawBatchGetResponse = {
  regionError: one(1, errorpb.RegionError),
  pairs: many(2, KvPair),
};
export interface RawBatchGetResponse extends Values<typeof rawBatchGetResponse> {}
export const RawBatchGetResponse = message<RawBatchGetResponse>(
  "kvrpcpb.RawBatchGetResponse",
  rawBatchGetResponse,
);

const rawPutRequest = {
  context: one(1, Context),
  key: bytes(2),
  value: bytes(3),
  cf: string(4),
  ttl: uint64(5),
  forCas: bool(6),
};
export interface RawPutRequest extends Values<typeof rawPutRequest> {}
export const RawPutRequest = strictMessage<RawPutRequest>("kvrpcpb.RawPutRequest", rawPutRequest);

const rawPutResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
};
export interface RawPutResponse extends Values<typeof rawPutResponse> {}
export const RawPutResponse = message<RawPutResponse>("kvrpcpb.RawPutResponse", rawPutResponse);

const rawBatchPutRequest = {
  context: one(1, Context),
  pairs: many(2, KvPair),
  cf: string(3),
  /** The TTL of all pairs, sent by older clients. `ttls` has either one for all or one per pair. */
  ttl: uint64(4),
  forCas: bool(5),
  ttls: repeated(uint64(6)),
};
export interface RawBatchPutRequest extends Values<typeof rawBatchPutRequest> {}
export const RawBatchPutRequest = strictMessage<RawBatchPutRequest>(
  "kvrpcpb.RawBatchPutRequest",
  rawBatchPutRequest,
);

const rawBatchPutResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
};
export interface RawBatchPutResponse extends Values<typeof rawBatchPutResponse> {}
export const RawBatchPutResponse = message<RawBatchPutResponse>(
  "kvrpcpb.RawBatchPutResponse",
  rawBatchPutResponse,
);

const rawDeleteRequest = {
  context: one(1, Context),
  key: bytes(2),
  cf: string(3),
  forCas: bool(4),
};
export interface RawDeleteRequest extends Values<typeof rawDeleteRequest> {}
export const RawDeleteRequest = strictMessage<RawDeleteRequest>(
  "kvrpcpb.RawDeleteRequest",
  rawDeleteRequest,
);

const rawDeleteResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
};
export interface RawDeleteResponse extends Values<typeof rawDeleteResponse> {}
export const RawDeleteResponse = message<RawDeleteResponse>(
  "kvrpcpb.RawDeleteResponse",
  rawDeleteResponse,
);

const rawBatchDeleteRequest = {
  context: one(1, Context),
  keys: repeated(bytes(2)),
  cf: string(3),
  forCas: bool(4),
};
export interface RawBatchDeleteRequest extends Values<typeof rawBatchDeleteRequest> {}
export const RawBatchDeleteRequest = strictMessage<RawBatchDeleteRequest>(
  "kvrpcpb.RawBatchDeleteRequest",
  rawBatchDeleteRequest,
);

const rawBatchDeleteResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
};
export interface RawBatchDeleteResponse extends Values<typeof rawBatchDeleteResponse> {}
export const RawBatchDeleteResponse = message<RawBatchDeleteResponse>(
  "kvrpcpb.RawBatchDeleteResponse",
  rawBatchDeleteResponse,
);

const rawScanRequest = {
  context: one(1, Context),
  startKey: bytes(2),
  limit: uint32(3),
  keyOnly: bool(4),
  cf: string(5),
  reverse: bool(6),
  endKey: bytes(7),
};
export interface RawScanRequest extends Values<typeof rawScanRequest> {}
export const RawScanRequest = strictMessage<RawScanRequest>(
  "kvrpcpb.RawScanRequest",
  rawScanRequest,
);

const rawScanResponse = {
  regionError: one(1, errorpb.RegionError),
  kvs: many(2, KvPair),
};
export interface RawScanResponse extends Values<typeof rawScanResponse> {}
export const RawScanResponse = orEncoded(
  message<RawScanResponse>("kvrpcpb.RawScanResponse", rawScanResponse),
);

const rawDeleteRangeRequest = {
  context: one(1, Context),
  startKey: bytes(2),
  endKey: bytes(3),
  cf: string(4),
};
export interface RawDeleteRangeRequest extends Values<typeof rawDeleteRangeRequest> {}
export const RawDeleteRangeRequest = strictMessage<RawDeleteRangeRequest>(
  "kvrpcpb.RawDeleteRangeRequest",
  rawDeleteRangeRequest,
);

const rawDeleteRangeResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
};
export interface RawDeleteRangeResponse extends Values<typeof rawDeleteRangeResponse> {}
export const RawDeleteRangeResponse = message<RawDeleteRangeResponse>(
  "kvrpcpb.RawDeleteRangeResponse",
  rawDeleteRangeResponse,
);

const rawGetKeyTTLRequest = {
  context: one(1, Context),
  key: bytes(2),
  cf: string(3),
};
export interface RawGetKeyTTLRequest extends Values<typeof rawGetKeyTTLRequest> {}
export const RawGetKeyTTLRequest = strictMessage<RawGetKeyTTLRequest>(
  "kvrpcpb.RawGetKeyTTLRequest",
  rawGetKeyTTLRequest,
);

const rawGetKeyTTLResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
  ttl: uint64(3),
  notFound: bool(4),
};
export interface RawGetKeyTTLResponse extends Values<typeof rawGetKeyTTLResponse> {}
export const RawGetKeyTTLResponse = message<RawGetKeyTTLResponse>(
  "kvrpcpb.RawGetKeyTTLResponse",
  rawGetKeyTTLResponse,
);

const rawCASRequest = {
  context: one(1, Context),
  key: bytes(2),
  value: bytes(3),
  previousNotExist: bool(4),
  previousValue: bytes(5),
  cf: string(6),
  ttl: uint64(7),
  delete: bool(8),
};
export interface RawCASRequest extends Values<typeof rawCASRequest> {}
export const RawCASRequest = strictMessage<RawCASRequest>("kvrpcpb.RawCASRequest", rawCASRequest);

const rawCASResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
  succeed: bool(3),
  previousNotExist: bool(4),
  previousValue: bytes(5),
};
export interface RawCASResponse extends Values<typeof rawCASResponse> {}
export const RawCASResponse = message<RawCASResponse>("kvrpcpb.RawCASResponse", rawCASResponse);

const rawChecksumRequest = {
  context: one(1, Context),
  algorithm: enumeration(2),
  ranges: many(3, KeyRange),
};
export interface RawChecksumRequest extends Values<typeof rawChecksumRequest> {}
export const RawChecksumRequest = strictMessage<RawChecksumRequest>(
  "kvrpcpb.RawChecksumRequest",
  rawChecksumRequest,
);

const rawChecksumResponse = {
  regionError: one(1, errorpb.RegionError),
  error: string(2),
  checksum: uint64(3),
  totalKvs: uint64(4),
  totalBytes: uint64(5),
};
export interface RawChecksumResponse extends Values<typeof rawChecksumResponse> {}
export const RawChecksumResponse = message<RawChecksumResponse>(
  "kvrpcpb.RawChecksumResponse",
  rawChecksumResponse,
);

const rawBatchScanRequest = {
  context: one(1, Context),
  ranges: many(2, KeyRange),
  /** The limit for each range. */
  eachLimit: uint32(3),
  keyOnly: bool(4),
  cf: string(5),
  reverse: bool(6),
};
export interface RawBatchScanRequest extends Values<typeof rawBatchScanRequest> {}
/** The response has the fields of `RawScanResponse`. */
export const RawBatchScanRequest = strictMessage<RawBatchScanRequest>(
  "kvrpcpb.RawBatchScanRequest",
  rawBatchScanRequest,
);

// PD's meta storage: a smaller API for the keys of the etcd API. Its key-value and event messages
// have the same fields as etcd's.

import { Event, KeyValue } from "./etcdserverpb.ts";
import {
  bool,
  bytes,
  enumeration,
  harmless,
  int64,
  many,
  one,
  string,
  uint64,
  type Values,
} from "./field.ts";
import { message, strictMessage } from "./message.ts";
import { service, stream, unary } from "./service.ts";

export const ErrorType = { ok: 0, unknown: 1, dataCompacted: 2 } as const;

const headerError = { type: enumeration(1), message: string(2) };
export interface HeaderError extends Values<typeof headerError> {}
export const HeaderError = message<HeaderError>("meta_storagepb.Error", headerError);

const responseHeader = { clusterId: uint64(1), error: one(2, HeaderError), revision: int64(3) };
export interface ResponseHeader extends Values<typeof responseHeader> {}
export const ResponseHeader = message<ResponseHeader>(
  "meta_storagepb.ResponseHeader",
  responseHeader,
);

const unchecked = "It names the caller and its cluster, which TiKV's PD does not check either.";

const getRequest = {
  key: bytes(2),
  rangeEnd: bytes(3),
  limit: int64(4),
  revision: int64(5),
  header: harmless(1, unchecked),
};
export interface GetRequest extends Values<typeof getRequest> {}
export const GetRequest = strictMessage<GetRequest>("meta_storagepb.GetRequest", getRequest);

const getResponse = {
  header: one(1, ResponseHeader),
  kvs: many(2, KeyValue),
  more: bool(3),
  count: int64(4),
};
export interface GetResponse extends Values<typeof getResponse> {}
export const GetResponse = message<GetResponse>("meta_storagepb.GetResponse", getResponse);

const putRequest = {
  key: bytes(2),
  value: bytes(3),
  lease: int64(4),
  prevKv: bool(5),
  header: harmless(1, unchecked),
};
export interface PutRequest extends Values<typeof putRequest> {}
export const PutRequest = strictMessage<PutRequest>("meta_storagepb.PutRequest", putRequest);

const putResponse = { header: one(1, ResponseHeader), prevKv: one(2, KeyValue) };
export interface PutResponse extends Values<typeof putResponse> {}
export const PutResponse = message<PutResponse>("meta_storagepb.PutResponse", putResponse);

const deleteRequest = {
  key: bytes(2),
  rangeEnd: bytes(3),
  prevKv: bool(4),
  header: harmless(1, unchecked),
};
export interface DeleteRequest extends Values<typeof deleteRequest> {}
export const DeleteRequest = strictMessage<DeleteRequest>(
  "meta_storagepb.DeleteRequest",
  deleteRequest,
);

const deleteResponse = {
  header: one(1, ResponseHeader),
  deleted: int64(2),
  prevKvs: many(3, KeyValue),
};
export interface DeleteResponse extends Values<typeof deleteResponse> {}
export const DeleteResponse = message<DeleteResponse>(
  "meta_storagepb.DeleteResponse",
  deleteResponse,
);

const watchRequest = {
  key: bytes(2),
  rangeEnd: bytes(3),
  startRevision: int64(4),
  prevKv: bool(5),
  header: harmless(1, unchecked),
};
export interface WatchRequest extends Values<typeof watchRequest> {}
export const WatchRequest = strictMessage<WatchRequest>(
  "meta_storagepb.WatchRequest",
  watchRequest,
);

const watchResponse = {
  header: one(1, ResponseHeader),
  compactRevision: int64(2),
  events: many(3, Event),
};
export interface WatchResponse extends Values<typeof watchResponse> {}
export const WatchResponse = message<WatchResponse>("meta_storagepb.WatchResponse", watchResponse);

export const MetaStorage = service("meta_storagepb.MetaStorage", {
  Get: unary(GetRequest, GetResponse),
  Put: unary(PutRequest, PutResponse),
  Delete: unary(DeleteRequest, DeleteResponse),
  /** The client sends one request. */
  Watch: stream(WatchRequest, WatchResponse),
});

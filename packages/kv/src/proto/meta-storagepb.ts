// The read call of PD's meta storage, in which clients look for PD's separate microservices.

import { KeyValue } from "./etcdserverpb.ts";
import { bool, bytes, int64, many, one, uint64, type Values } from "./field.ts";
import { message } from "./message.ts";
import { service, unary } from "./service.ts";

const responseHeader = { clusterId: uint64(1), revision: int64(3) };
export interface ResponseHeader extends Values<typeof responseHeader> {}
export const ResponseHeader = message<ResponseHeader>(
  "meta_storagepb.ResponseHeader",
  responseHeader,
);

const getRequest = { key: bytes(2), rangeEnd: bytes(3) };
export interface GetRequest extends Values<typeof getRequest> {}
export const GetRequest = message<GetRequest>("meta_storagepb.GetRequest", getRequest);

const getResponse = {
  header: one(1, ResponseHeader),
  /** The message has the same fields as etcd's. */
  kvs: many(2, KeyValue),
  more: bool(3),
  count: int64(4),
};
export interface GetResponse extends Values<typeof getResponse> {}
export const GetResponse = message<GetResponse>("meta_storagepb.GetResponse", getResponse);

export const MetaStorage = service("meta_storagepb.MetaStorage", {
  Get: unary(GetRequest, GetResponse),
});

// Requests for PD's members and stores.

import {
  bool,
  enumeration,
  harmless,
  int32,
  many,
  one,
  repeated,
  string,
  uint64,
  type Values,
} from "../field.ts";
import { message } from "../message.ts";
import * as metapb from "../metapb.ts";
import { RequestHeader, ResponseHeader } from "./header.ts";
import { StoreStats } from "./store-calls.ts";

export const ServiceMode = {
  unknownSvcMode: 0,
  pdSvcMode: 1,
  apiSvcMode: 2,
} as const;

const member = {
  name: string(1),
  memberId: uint64(2),
  peerUrls: repeated(string(3)),
  clientUrls: repeated(string(4)),
  leaderPriority: int32(5),
  deployPath: string(6),
  binaryVersion: string(7),
  gitHash: string(8),
  dcLocation: string(9),
};
export interface Member extends Values<typeof member> {}
export const Member = message<Member>("pdpb.Member", member);

const beforeClusterId = "A client calls this before it knows the cluster's ID.";

const getMembersRequest = {
  header: harmless(one(1, RequestHeader), beforeClusterId),
};
export interface GetMembersRequest extends Values<typeof getMembersRequest> {}
export const GetMembersRequest = message<GetMembersRequest>(
  "pdpb.GetMembersRequest",
  getMembersRequest,
);

const getMembersResponse = {
  header: one(1, ResponseHeader),
  members: many(2, Member),
  leader: one(3, Member),
  etcdLeader: one(4, Member),
};
export interface GetMembersResponse extends Values<typeof getMembersResponse> {}
export const GetMembersResponse = message<GetMembersResponse>(
  "pdpb.GetMembersResponse",
  getMembersResponse,
);

const getClusterInfoRequest = {
  header: harmless(one(1, ResponseHeader), beforeClusterId),
};
export interface GetClusterInfoRequest extends Values<typeof getClusterInfoRequest> {}
export const GetClusterInfoRequest = message<GetClusterInfoRequest>(
  "pdpb.GetClusterInfoRequest",
  getClusterInfoRequest,
);

const getClusterInfoResponse = {
  header: one(1, ResponseHeader),
  serviceModes: repeated(enumeration(2)),
  tsoUrls: repeated(string(3)),
};
export interface GetClusterInfoResponse extends Values<typeof getClusterInfoResponse> {}
export const GetClusterInfoResponse = message<GetClusterInfoResponse>(
  "pdpb.GetClusterInfoResponse",
  getClusterInfoResponse,
);

const getStoreRequest = {
  header: one(1, RequestHeader),
  storeId: uint64(2),
};
export interface GetStoreRequest extends Values<typeof getStoreRequest> {}
export const GetStoreRequest = message<GetStoreRequest>("pdpb.GetStoreRequest", getStoreRequest);

const getStoreResponse = {
  header: one(1, ResponseHeader),
  store: one(2, metapb.Store),
  stats: one(3, StoreStats),
};
export interface GetStoreResponse extends Values<typeof getStoreResponse> {}
export const GetStoreResponse = message<GetStoreResponse>(
  "pdpb.GetStoreResponse",
  getStoreResponse,
);

const getAllStoresRequest = {
  header: one(1, RequestHeader),
  excludeTombstoneStores: bool(2),
};
export interface GetAllStoresRequest extends Values<typeof getAllStoresRequest> {}
export const GetAllStoresRequest = message<GetAllStoresRequest>(
  "pdpb.GetAllStoresRequest",
  getAllStoresRequest,
);

const getAllStoresResponse = {
  header: one(1, ResponseHeader),
  stores: many(2, metapb.Store),
};
export interface GetAllStoresResponse extends Values<typeof getAllStoresResponse> {}
export const GetAllStoresResponse = message<GetAllStoresResponse>(
  "pdpb.GetAllStoresResponse",
  getAllStoresResponse,
);

// PD's keyspace service. A client loads its keyspace by name at startup.

import {
  enumeration,
  int64,
  many,
  member,
  one,
  refused,
  string,
  uint32,
  type Values,
} from "./field.ts";
import { message } from "./message.ts";
import { RequestHeader, ResponseHeader } from "./pdpb/header.ts";
import { service, unary } from "./service.ts";

export const KeyspaceState = {
  enabled: 0,
  disabled: 1,
  archived: 2,
  tombstone: 3,
} as const;

const configEntry = {
  key: string(1),
  value: string(2),
};
export interface ConfigEntry extends Values<typeof configEntry> {}
export const ConfigEntry = message<ConfigEntry>("keyspacepb.KeyspaceMeta.ConfigEntry", configEntry);

const keyspaceMeta = {
  id: member(uint32(1)),
  name: string(2),
  state: enumeration(3),
  createdAt: int64(4),
  stateChangedAt: int64(5),
  config: many(7, ConfigEntry),
};
export interface KeyspaceMeta extends Values<typeof keyspaceMeta> {}
export const KeyspaceMeta = message<KeyspaceMeta>("keyspacepb.KeyspaceMeta", keyspaceMeta);

const loadKeyspaceRequest = {
  header: one(1, RequestHeader),
  name: string(2),
  namespace: refused(3),
};
export interface LoadKeyspaceRequest extends Values<typeof loadKeyspaceRequest> {}
export const LoadKeyspaceRequest = message<LoadKeyspaceRequest>(
  "keyspacepb.LoadKeyspaceRequest",
  loadKeyspaceRequest,
);

const loadKeyspaceResponse = {
  header: one(1, ResponseHeader),
  keyspace: one(2, KeyspaceMeta),
};
export interface LoadKeyspaceResponse extends Values<typeof loadKeyspaceResponse> {}
export const LoadKeyspaceResponse = message<LoadKeyspaceResponse>(
  "keyspacepb.LoadKeyspaceResponse",
  loadKeyspaceResponse,
);

const loadKeyspaceByIdRequest = {
  header: one(1, RequestHeader),
  id: uint32(2),
  keyspaceIdentity: refused(3),
};
export interface LoadKeyspaceByIDRequest extends Values<typeof loadKeyspaceByIdRequest> {}
export const LoadKeyspaceByIDRequest = message<LoadKeyspaceByIDRequest>(
  "keyspacepb.LoadKeyspaceByIDRequest",
  loadKeyspaceByIdRequest,
);

const getAllKeyspacesRequest = {
  header: one(1, RequestHeader),
  startId: uint32(2),
  /** Zero means all. */
  limit: uint32(3),
  namespace: refused(4),
  startKeyspaceIdentity: refused(5),
};
export interface GetAllKeyspacesRequest extends Values<typeof getAllKeyspacesRequest> {}
export const GetAllKeyspacesRequest = message<GetAllKeyspacesRequest>(
  "keyspacepb.GetAllKeyspacesRequest",
  getAllKeyspacesRequest,
);

const getAllKeyspacesResponse = {
  header: one(1, ResponseHeader),
  keyspaces: many(2, KeyspaceMeta),
};
export interface GetAllKeyspacesResponse extends Values<typeof getAllKeyspacesResponse> {}
export const GetAllKeyspacesResponse = message<GetAllKeyspacesResponse>(
  "keyspacepb.GetAllKeyspacesResponse",
  getAllKeyspacesResponse,
);

export const Keyspace = service("keyspacepb.Keyspace", {
  LoadKeyspace: unary(LoadKeyspaceRequest, LoadKeyspaceResponse),
  LoadKeyspaceByID: unary(LoadKeyspaceByIDRequest, LoadKeyspaceResponse),
  GetAllKeyspaces: unary(GetAllKeyspacesRequest, GetAllKeyspacesResponse),
});

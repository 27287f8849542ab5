// Requests for safe points and GC barriers.

import {
  bool,
  bytes,
  harmless,
  int64,
  many,
  member,
  one,
  string,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message, strictMessage } from "../message.ts";
import { RequestHeader, ResponseHeader } from "./header.ts";

const keyspaceScope = {
  keyspaceId: member(uint32(1)),
  keyspaceIdentity: harmless(2, "All keyspaces share the safe points."),
};
export interface KeyspaceScope extends Values<typeof keyspaceScope> {}
export const KeyspaceScope = strictMessage<KeyspaceScope>("pdpb.KeyspaceScope", keyspaceScope);

const gCBarrierInfo = {
  barrierId: string(1),
  barrierTs: uint64(2),
  ttlSeconds: int64(3),
};
export interface GCBarrierInfo extends Values<typeof gCBarrierInfo> {}
export const GCBarrierInfo = message<GCBarrierInfo>("pdpb.GCBarrierInfo", gCBarrierInfo);

const gCState = {
  keyspaceScope: one(1, KeyspaceScope),
  isKeyspaceLevelGc: bool(2),
  txnSafePoint: uint64(3),
  gcSafePoint: uint64(4),
  gcBarriers: many(5, GCBarrierInfo),
};
export interface GCState extends Values<typeof gCState> {}
export const GCState = message<GCState>("pdpb.GCState", gCState);

const globalGCBarrierInfo = {
  barrierId: string(1),
  barrierTs: uint64(2),
  ttlSeconds: int64(3),
};
export interface GlobalGCBarrierInfo extends Values<typeof globalGCBarrierInfo> {}
export const GlobalGCBarrierInfo = message<GlobalGCBarrierInfo>(
  "pdpb.GlobalGCBarrierInfo",
  globalGCBarrierInfo,
);

const globalGCBarriersInfo = {
  barriers: many(1, GlobalGCBarrierInfo),
};
export interface GlobalGCBarriersInfo extends Values<typeof globalGCBarriersInfo> {}
export const GlobalGCBarriersInfo = message<GlobalGCBarriersInfo>(
  "pdpb.GlobalGCBarriersInfo",
  globalGCBarriersInfo,
);

const sharedState = "All keyspaces share one state, like those with unified GC in TiKV's PD.";

const sharedSafePoints =
  "All keyspaces share the safe points. Barriers and the locks of every keyspace hold back GC.";

const noGlobalBarriers = "There are no global barriers.";

const getGCStateRequest = {
  header: one(1, RequestHeader),
  keyspaceScope: harmless(one(2, KeyspaceScope), sharedState),
  excludeGcBarriers: bool(3),
  includeGlobalGcBarriers: harmless(bool(4), noGlobalBarriers),
};
export interface GetGCStateRequest extends Values<typeof getGCStateRequest> {}
export const GetGCStateRequest = message<GetGCStateRequest>(
  "pdpb.GetGCStateRequest",
  getGCStateRequest,
);

const getGCStateResponse = {
  header: one(1, ResponseHeader),
  gcState: one(2, GCState),
  globalGcBarriers: one(3, GlobalGCBarriersInfo),
};
export interface GetGCStateResponse extends Values<typeof getGCStateResponse> {}
export const GetGCStateResponse = message<GetGCStateResponse>(
  "pdpb.GetGCStateResponse",
  getGCStateResponse,
);

const getAllKeyspacesGCStatesRequest = {
  header: one(1, RequestHeader),
  excludeGcBarriers: bool(2),
  excludeGlobalGcBarriers: harmless(bool(3), noGlobalBarriers),
};
export interface GetAllKeyspacesGCStatesRequest
  extends Values<typeof getAllKeyspacesGCStatesRequest> {}
export const GetAllKeyspacesGCStatesRequest = message<GetAllKeyspacesGCStatesRequest>(
  "pdpb.GetAllKeyspacesGCStatesRequest",
  getAllKeyspacesGCStatesRequest,
);

const getAllKeyspacesGCStatesResponse = {
  header: one(1, ResponseHeader),
  gcStates: many(2, GCState),
  globalGcBarriers: many(3, GlobalGCBarrierInfo),
};
export interface GetAllKeyspacesGCStatesResponse
  extends Values<typeof getAllKeyspacesGCStatesResponse> {}
export const GetAllKeyspacesGCStatesResponse = message<GetAllKeyspacesGCStatesResponse>(
  "pdpb.GetAllKeyspacesGCStatesResponse",
  getAllKeyspacesGCStatesResponse,
);

const advanceTxnSafePointRequest = {
  header: one(1, RequestHeader),
  keyspaceScope: harmless(one(2, KeyspaceScope), sharedSafePoints),
  target: uint64(3),
};
export interface AdvanceTxnSafePointRequest extends Values<typeof advanceTxnSafePointRequest> {}
export const AdvanceTxnSafePointRequest = strictMessage<AdvanceTxnSafePointRequest>(
  "pdpb.AdvanceTxnSafePointRequest",
  advanceTxnSafePointRequest,
);

const advanceTxnSafePointResponse = {
  header: one(1, ResponseHeader),
  oldTxnSafePoint: uint64(2),
  newTxnSafePoint: uint64(3),
  blockerDescription: string(4),
};
export interface AdvanceTxnSafePointResponse extends Values<typeof advanceTxnSafePointResponse> {}
export const AdvanceTxnSafePointResponse = message<AdvanceTxnSafePointResponse>(
  "pdpb.AdvanceTxnSafePointResponse",
  advanceTxnSafePointResponse,
);

const advanceGCSafePointRequest = {
  header: one(1, RequestHeader),
  keyspaceScope: harmless(one(2, KeyspaceScope), sharedSafePoints),
  target: uint64(3),
};
export interface AdvanceGCSafePointRequest extends Values<typeof advanceGCSafePointRequest> {}
export const AdvanceGCSafePointRequest = strictMessage<AdvanceGCSafePointRequest>(
  "pdpb.AdvanceGCSafePointRequest",
  advanceGCSafePointRequest,
);

const advanceGCSafePointResponse = {
  header: one(1, ResponseHeader),
  oldGcSafePoint: uint64(2),
  newGcSafePoint: uint64(3),
};
export interface AdvanceGCSafePointResponse extends Values<typeof advanceGCSafePointResponse> {}
export const AdvanceGCSafePointResponse = message<AdvanceGCSafePointResponse>(
  "pdpb.AdvanceGCSafePointResponse",
  advanceGCSafePointResponse,
);

const setGCBarrierRequest = {
  header: one(1, RequestHeader),
  keyspaceScope: harmless(one(2, KeyspaceScope), sharedState),
  barrierId: string(3),
  barrierTs: uint64(4),
  ttlSeconds: int64(5),
};
export interface SetGCBarrierRequest extends Values<typeof setGCBarrierRequest> {}
export const SetGCBarrierRequest = strictMessage<SetGCBarrierRequest>(
  "pdpb.SetGCBarrierRequest",
  setGCBarrierRequest,
);

const setGCBarrierResponse = {
  header: one(1, ResponseHeader),
  newBarrierInfo: one(2, GCBarrierInfo),
};
export interface SetGCBarrierResponse extends Values<typeof setGCBarrierResponse> {}
export const SetGCBarrierResponse = message<SetGCBarrierResponse>(
  "pdpb.SetGCBarrierResponse",
  setGCBarrierResponse,
);

const deleteGCBarrierRequest = {
  header: one(1, RequestHeader),
  keyspaceScope: harmless(one(2, KeyspaceScope), sharedState),
  barrierId: string(3),
};
export interface DeleteGCBarrierRequest extends Values<typeof deleteGCBarrierRequest> {}
export const DeleteGCBarrierRequest = strictMessage<DeleteGCBarrierRequest>(
  "pdpb.DeleteGCBarrierRequest",
  deleteGCBarrierRequest,
);

const deleteGCBarrierResponse = {
  header: one(1, ResponseHeader),
  deletedBarrierInfo: one(2, GCBarrierInfo),
};
export interface DeleteGCBarrierResponse extends Values<typeof deleteGCBarrierResponse> {}
export const DeleteGCBarrierResponse = message<DeleteGCBarrierResponse>(
  "pdpb.DeleteGCBarrierResponse",
  deleteGCBarrierResponse,
);

const getGCSafePointRequest = {
  header: one(1, RequestHeader),
};
export interface GetGCSafePointRequest extends Values<typeof getGCSafePointRequest> {}
export const GetGCSafePointRequest = message<GetGCSafePointRequest>(
  "pdpb.GetGCSafePointRequest",
  getGCSafePointRequest,
);

const getGCSafePointResponse = {
  header: one(1, ResponseHeader),
  safePoint: uint64(2),
};
export interface GetGCSafePointResponse extends Values<typeof getGCSafePointResponse> {}
export const GetGCSafePointResponse = message<GetGCSafePointResponse>(
  "pdpb.GetGCSafePointResponse",
  getGCSafePointResponse,
);

const updateGCSafePointRequest = {
  header: one(1, RequestHeader),
  safePoint: uint64(2),
};
export interface UpdateGCSafePointRequest extends Values<typeof updateGCSafePointRequest> {}
export const UpdateGCSafePointRequest = strictMessage<UpdateGCSafePointRequest>(
  "pdpb.UpdateGCSafePointRequest",
  updateGCSafePointRequest,
);

const updateGCSafePointResponse = {
  header: one(1, ResponseHeader),
  newSafePoint: uint64(2),
};
export interface UpdateGCSafePointResponse extends Values<typeof updateGCSafePointResponse> {}
export const UpdateGCSafePointResponse = message<UpdateGCSafePointResponse>(
  "pdpb.UpdateGCSafePointResponse",
  updateGCSafePointResponse,
);

const updateServiceGCSafePointRequest = {
  header: one(1, RequestHeader),
  serviceId: bytes(2),
  ttl: int64(3),
  safePoint: uint64(4),
};
export interface UpdateServiceGCSafePointRequest
  extends Values<typeof updateServiceGCSafePointRequest> {}
export const UpdateServiceGCSafePointRequest = strictMessage<UpdateServiceGCSafePointRequest>(
  "pdpb.UpdateServiceGCSafePointRequest",
  updateServiceGCSafePointRequest,
);

const updateServiceGCSafePointResponse = {
  header: one(1, ResponseHeader),
  serviceId: bytes(2),
  ttl: int64(3),
  minSafePoint: uint64(4),
};
export interface UpdateServiceGCSafePointResponse
  extends Values<typeof updateServiceGCSafePointResponse> {}
export const UpdateServiceGCSafePointResponse = message<UpdateServiceGCSafePointResponse>(
  "pdpb.UpdateServiceGCSafePointResponse",
  updateServiceGCSafePointResponse,
);

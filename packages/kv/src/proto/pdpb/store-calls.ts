// Requests from stores to PD, and the operators that PD returns.

import {
  bool,
  bytes,
  enumeration,
  harmless,
  many,
  one,
  repeated,
  string,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message } from "../message.ts";
import * as metapb from "../metapb.ts";
import { RequestHeader, ResponseHeader } from "./header.ts";

export const CheckPolicy = { scan: 0, approximate: 1, usekey: 2 } as const;

// Sampan's extensions (see core/features.ts), numbered far above PD's own fields.
const supportedFeatures = repeated(string(1000));
const enabledFeatures = repeated(string(1000));

const allocIDRequest = { header: one(1, RequestHeader), count: uint32(2) };
export interface AllocIDRequest extends Values<typeof allocIDRequest> {}
export const AllocIDRequest = message<AllocIDRequest>("pdpb.AllocIDRequest", allocIDRequest);

const allocIDResponse = { header: one(1, ResponseHeader), id: uint64(2), count: uint32(3) };
export interface AllocIDResponse extends Values<typeof allocIDResponse> {}
export const AllocIDResponse = message<AllocIDResponse>("pdpb.AllocIDResponse", allocIDResponse);

const isBootstrappedRequest = { header: one(1, RequestHeader) };
export interface IsBootstrappedRequest extends Values<typeof isBootstrappedRequest> {}
export const IsBootstrappedRequest = message<IsBootstrappedRequest>(
  "pdpb.IsBootstrappedRequest",
  isBootstrappedRequest,
);

const isBootstrappedResponse = { header: one(1, ResponseHeader), bootstrapped: bool(2) };
export interface IsBootstrappedResponse extends Values<typeof isBootstrappedResponse> {}
export const IsBootstrappedResponse = message<IsBootstrappedResponse>(
  "pdpb.IsBootstrappedResponse",
  isBootstrappedResponse,
);

const bootstrapRequest = {
  header: one(1, RequestHeader),
  store: one(2, metapb.Store),
  region: one(3, metapb.Region),
};
export interface BootstrapRequest extends Values<typeof bootstrapRequest> {}
export const BootstrapRequest = message<BootstrapRequest>(
  "pdpb.BootstrapRequest",
  bootstrapRequest,
);

const bootstrapResponse = { header: one(1, ResponseHeader) };
export interface BootstrapResponse extends Values<typeof bootstrapResponse> {}
export const BootstrapResponse = message<BootstrapResponse>(
  "pdpb.BootstrapResponse",
  bootstrapResponse,
);

const unsent = "Only Sampan's stores can join, and they do not send it.";

const storeStats = {
  storeId: uint64(1),
  capacity: uint64(2),
  available: uint64(3),
  isBusy: bool(9),
  slowScore: uint64(22),
  /** A Sampan extension. */
  isFull: bool(1000),
  /** A Sampan extension: the other stores that have told this one that they cannot reach PD. */
  cutFromPd: repeated(uint64(1010)),
  /** Sampan extensions: why the store is not ready. */
  catchingUpMs: uint64(1020),
  hasFailedTask: bool(1021),
  /** Sampan extensions: see core/request-counts.ts. */
  hasRequestCounts: bool(1030),
  requests: uint64(1031),
  failedRequests: uint64(1032),
  timedRequests: uint64(1033),
  timedMicroseconds: uint64(1034),
  /** Sampan extensions: see `LabeledStore`. */
  hasIdleThread: bool(1040),
  hasBusyHost: bool(1041),
  regionCount: harmless(4, unsent),
  sendingSnapCount: harmless(5, unsent),
  receivingSnapCount: harmless(6, unsent),
  startTime: harmless(7, unsent),
  applyingSnapCount: harmless(8, unsent),
  usedSize: harmless(10, unsent),
  bytesWritten: harmless(11, unsent),
  keysWritten: harmless(12, unsent),
  bytesRead: harmless(13, unsent),
  keysRead: harmless(14, unsent),
  interval: harmless(15, unsent),
  cpuUsages: harmless(16, unsent),
  readIoRates: harmless(17, unsent),
  writeIoRates: harmless(18, unsent),
  opLatencies: harmless(19, unsent),
  peerStats: harmless(20, unsent),
  queryStats: harmless(21, unsent),
  damagedRegionsId: harmless(23, unsent),
  isApplyBusy: harmless(24, unsent),
  snapshotStats: harmless(25, unsent),
  slowTrend: harmless(26, unsent),
  isGrpcPaused: harmless(27, unsent),
  totalMemory: harmless(28, unsent),
  usedMemory: harmless(29, unsent),
  networkSlowScores: harmless(30, unsent),
  dfs: harmless(31, unsent),
  isStopping: harmless(32, unsent),
};
export interface StoreStats extends Values<typeof storeStats> {}
export const StoreStats = message<StoreStats>("pdpb.StoreStats", storeStats);

const storeHeartbeatRequest = {
  header: one(1, RequestHeader),
  stats: one(2, StoreStats),
  supportedFeatures,
  storeReport: harmless(3, unsent),
  drAutosyncStatus: harmless(4, unsent),
};
export interface StoreHeartbeatRequest extends Values<typeof storeHeartbeatRequest> {}
export const StoreHeartbeatRequest = message<StoreHeartbeatRequest>(
  "pdpb.StoreHeartbeatRequest",
  storeHeartbeatRequest,
);

const storeHeartbeatResponse = { header: one(1, ResponseHeader), enabledFeatures };
export interface StoreHeartbeatResponse extends Values<typeof storeHeartbeatResponse> {}
export const StoreHeartbeatResponse = message<StoreHeartbeatResponse>(
  "pdpb.StoreHeartbeatResponse",
  storeHeartbeatResponse,
);

const generationRequest = {
  header: one(1, RequestHeader),
  storeId: uint64(2),
  generation: uint64(3),
  supportedFeatures,
};
export interface GenerationRequest extends Values<typeof generationRequest> {}
export const GenerationRequest = message<GenerationRequest>(
  "sampan.GenerationRequest",
  generationRequest,
);

const generationResponse = {
  header: one(1, ResponseHeader),
  generation: uint64(2),
  enabledFeatures,
};
export interface GenerationResponse extends Values<typeof generationResponse> {}
export const GenerationResponse = message<GenerationResponse>(
  "sampan.GenerationResponse",
  generationResponse,
);

const putStoreRequest = {
  header: one(1, RequestHeader),
  store: one(2, metapb.Store),
  supportedFeatures,
};
export interface PutStoreRequest extends Values<typeof putStoreRequest> {}
export const PutStoreRequest = message<PutStoreRequest>("pdpb.PutStoreRequest", putStoreRequest);

const putStoreResponse = { header: one(1, ResponseHeader), enabledFeatures };
export interface PutStoreResponse extends Values<typeof putStoreResponse> {}
export const PutStoreResponse = message<PutStoreResponse>(
  "pdpb.PutStoreResponse",
  putStoreResponse,
);

/** Sampan counts every read as a get, and every write as a put. */
const queryStats = {
  get: uint64(2),
  put: uint64(7),
  gc: harmless(1, unsent),
  scan: harmless(3, unsent),
  coprocessor: harmless(4, unsent),
  delete: harmless(5, unsent),
  deleteRange: harmless(6, unsent),
  prewrite: harmless(8, unsent),
  acquirePessimisticLock: harmless(9, unsent),
  commit: harmless(10, unsent),
  rollback: harmless(11, unsent),
};
export interface QueryStats extends Values<typeof queryStats> {}
export const QueryStats = message<QueryStats>("pdpb.QueryStats", queryStats);

const regionHeartbeatRequest = {
  header: one(1, RequestHeader),
  region: one(2, metapb.Region),
  leader: one(3, metapb.Peer),
  pendingPeers: many(5, metapb.Peer),
  bytesWritten: uint64(6),
  bytesRead: uint64(7),
  keysWritten: uint64(8),
  keysRead: uint64(9),
  /** In MiB. Stores send it only for a region that is small enough to merge. */
  approximateSize: uint64(10),
  approximateKeys: uint64(13),
  /** The leader's Raft term. */
  term: uint64(14),
  queryStats: one(16, QueryStats),
  // Sampan's extensions; see core/region/region-stats.ts.
  estimatedSize: uint64(1001),
  estimatedKeys: uint64(1002),
  readHotDegree: uint32(1003),
  writeHotDegree: uint32(1004),
  loadSplitKey: bytes(1005),
  estimatedKibibytes: uint64(1006),
  downPeers: harmless(4, unsent),
  interval: harmless(12, unsent),
  replicationStatus: harmless(15, unsent),
  cpuUsage: harmless(17, unsent),
  approximateKvSize: harmless(18, unsent),
  approximateColumnarKvSize: harmless(19, unsent),
  bucketMeta: harmless(20, unsent),
  cpuStats: harmless(21, unsent),
};
export interface RegionHeartbeatRequest extends Values<typeof regionHeartbeatRequest> {}
export const RegionHeartbeatRequest = message<RegionHeartbeatRequest>(
  "pdpb.RegionHeartbeatRequest",
  regionHeartbeatRequest,
);

/** The values of `eraftpb.ConfChangeType`. */
export const ConfChangeType = { addNode: 0, removeNode: 1, addLearnerNode: 2 } as const;

const changePeer = { peer: one(1, metapb.Peer), changeType: enumeration(2) };
export interface ChangePeer extends Values<typeof changePeer> {}
export const ChangePeer = message<ChangePeer>("pdpb.ChangePeer", changePeer);

/** Several changes enter a joint configuration; an empty list leaves it. */
const changePeerV2 = { changes: many(1, ChangePeer) };
export interface ChangePeerV2 extends Values<typeof changePeerV2> {}
export const ChangePeerV2 = message<ChangePeerV2>("pdpb.ChangePeerV2", changePeerV2);

const transferLeader = { peer: one(1, metapb.Peer) };
export interface TransferLeader extends Values<typeof transferLeader> {}
export const TransferLeader = message<TransferLeader>("pdpb.TransferLeader", transferLeader);

const splitRegion = { policy: enumeration(1), keys: repeated(bytes(2)) };
export interface SplitRegion extends Values<typeof splitRegion> {}
export const SplitRegion = message<SplitRegion>("pdpb.SplitRegion", splitRegion);

const merge = { target: one(1, metapb.Region) };
export interface Merge extends Values<typeof merge> {}
export const Merge = message<Merge>("pdpb.Merge", merge);

const regionHeartbeatResponse = {
  header: one(1, ResponseHeader),
  changePeer: one(2, ChangePeer),
  transferLeader: one(3, TransferLeader),
  regionId: uint64(4),
  regionEpoch: one(5, metapb.RegionEpoch),
  targetPeer: one(6, metapb.Peer),
  merge: one(7, Merge),
  splitRegion: one(8, SplitRegion),
  changePeerV2: one(9, ChangePeerV2),
};
export interface RegionHeartbeatResponse extends Values<typeof regionHeartbeatResponse> {}
export const RegionHeartbeatResponse = message<RegionHeartbeatResponse>(
  "pdpb.RegionHeartbeatResponse",
  regionHeartbeatResponse,
);

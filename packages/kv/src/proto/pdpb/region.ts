// Requests that look up, split and scatter regions.

import {
  bool,
  bytes,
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

export const OperatorStatus = {
  success: 0,
  timeout: 1,
  cancel: 2,
  replace: 3,
  running: 4,
} as const;

const peerStats = {
  peer: one(1, metapb.Peer),
  downSeconds: uint64(2),
};
export interface PeerStats extends Values<typeof peerStats> {}
export const PeerStats = message<PeerStats>("pdpb.PeerStats", peerStats);

const keyRange = {
  startKey: bytes(1),
  endKey: bytes(2),
};
export interface KeyRange extends Values<typeof keyRange> {}
export const KeyRange = message<KeyRange>("pdpb.KeyRange", keyRange);

const region = {
  region: one(1, metapb.Region),
  leader: one(2, metapb.Peer),
  downPeers: many(3, PeerStats),
  pendingPeers: many(4, metapb.Peer),
  buckets: one(5, metapb.Buckets),
};
export interface Region extends Values<typeof region> {}
export const Region = message<Region>("pdpb.Region", region);

const regionResponse = {
  region: one(1, metapb.Region),
  leader: one(2, metapb.Peer),
  downPeers: many(3, PeerStats),
  pendingPeers: many(4, metapb.Peer),
  buckets: one(5, metapb.Buckets),
};
export interface RegionResponse extends Values<typeof regionResponse> {}
export const RegionResponse = message<RegionResponse>("pdpb.RegionResponse", regionResponse);

const noBuckets = "Regions have no buckets.";

const getRegionRequest = {
  header: one(1, RequestHeader),
  regionKey: bytes(2),
  needBuckets: harmless(bool(3), noBuckets),
};
export interface GetRegionRequest extends Values<typeof getRegionRequest> {}
export const GetRegionRequest = message<GetRegionRequest>(
  "pdpb.GetRegionRequest",
  getRegionRequest,
);

const getRegionResponse = {
  header: one(1, ResponseHeader),
  region: one(2, metapb.Region),
  leader: one(3, metapb.Peer),
  downPeers: many(5, PeerStats),
  pendingPeers: many(6, metapb.Peer),
  buckets: one(7, metapb.Buckets),
};
export interface GetRegionResponse extends Values<typeof getRegionResponse> {}
export const GetRegionResponse = message<GetRegionResponse>(
  "pdpb.GetRegionResponse",
  getRegionResponse,
);

const getRegionByIDRequest = {
  header: one(1, RequestHeader),
  regionId: uint64(2),
  needBuckets: harmless(bool(3), noBuckets),
};
export interface GetRegionByIDRequest extends Values<typeof getRegionByIDRequest> {}
export const GetRegionByIDRequest = message<GetRegionByIDRequest>(
  "pdpb.GetRegionByIDRequest",
  getRegionByIDRequest,
);

const queryRegionRequest = {
  header: one(1, RequestHeader),
  needBuckets: harmless(bool(2), noBuckets),
  ids: repeated(uint64(3)),
  keys: repeated(bytes(4)),
  prevKeys: repeated(bytes(5)),
};
export interface QueryRegionRequest extends Values<typeof queryRegionRequest> {}
export const QueryRegionRequest = message<QueryRegionRequest>(
  "pdpb.QueryRegionRequest",
  queryRegionRequest,
);

const regionsByIdEntry = {
  key: uint64(1),
  value: one(2, RegionResponse),
};
export interface RegionsByIdEntry extends Values<typeof regionsByIdEntry> {}
export const RegionsByIdEntry = message<RegionsByIdEntry>(
  "pdpb.QueryRegionResponse.RegionsByIdEntry",
  regionsByIdEntry,
);

const queryRegionResponse = {
  header: one(1, ResponseHeader),
  keyIdMap: repeated(uint64(2)),
  prevKeyIdMap: repeated(uint64(3)),
  regionsById: many(4, RegionsByIdEntry),
};
export interface QueryRegionResponse extends Values<typeof queryRegionResponse> {}
export const QueryRegionResponse = message<QueryRegionResponse>(
  "pdpb.QueryRegionResponse",
  queryRegionResponse,
);

const scanRegionsRequest = {
  header: one(1, RequestHeader),
  startKey: bytes(2),
  limit: int32(3),
  endKey: bytes(4),
};
export interface ScanRegionsRequest extends Values<typeof scanRegionsRequest> {}
export const ScanRegionsRequest = message<ScanRegionsRequest>(
  "pdpb.ScanRegionsRequest",
  scanRegionsRequest,
);

const scanRegionsResponse = {
  header: one(1, ResponseHeader),
  regionMetas: many(2, metapb.Region),
  leaders: many(3, metapb.Peer),
  regions: many(4, Region),
};
export interface ScanRegionsResponse extends Values<typeof scanRegionsResponse> {}
export const ScanRegionsResponse = message<ScanRegionsResponse>(
  "pdpb.ScanRegionsResponse",
  scanRegionsResponse,
);

const batchScanRegionsRequest = {
  header: one(1, RequestHeader),
  needBuckets: harmless(bool(2), noBuckets),
  ranges: many(3, KeyRange),
  limit: int32(4),
  containAllKeyRange: harmless(bool(5), "PD's map of regions has no holes."),
};
export interface BatchScanRegionsRequest extends Values<typeof batchScanRegionsRequest> {}
export const BatchScanRegionsRequest = message<BatchScanRegionsRequest>(
  "pdpb.BatchScanRegionsRequest",
  batchScanRegionsRequest,
);

const batchScanRegionsResponse = {
  header: one(1, ResponseHeader),
  regions: many(2, Region),
};
export interface BatchScanRegionsResponse extends Values<typeof batchScanRegionsResponse> {}
export const BatchScanRegionsResponse = message<BatchScanRegionsResponse>(
  "pdpb.BatchScanRegionsResponse",
  batchScanRegionsResponse,
);

const attempts = "The response says how much has succeeded.";

const regionHint =
  "It describes a region that PD may not know yet. The client gets an error then, and retries.";

const scatterRegionRequest = {
  header: one(1, RequestHeader),
  /** A single region, as older clients send it. */
  regionId: uint64(2),
  region: harmless(one(3, metapb.Region), regionHint),
  leader: harmless(one(4, metapb.Peer), regionHint),
  group: string(5),
  regionsId: repeated(uint64(6)),
  retryLimit: harmless(uint64(7), attempts),
  skipStoreLimit: harmless(bool(8), "It affects only how fast replicas move."),
};
export interface ScatterRegionRequest extends Values<typeof scatterRegionRequest> {}
export const ScatterRegionRequest = message<ScatterRegionRequest>(
  "pdpb.ScatterRegionRequest",
  scatterRegionRequest,
);

const scatterRegionResponse = {
  header: one(1, ResponseHeader),
  finishedPercentage: uint64(2),
  failedRegionsId: repeated(uint64(3)),
};
export interface ScatterRegionResponse extends Values<typeof scatterRegionResponse> {}
export const ScatterRegionResponse = message<ScatterRegionResponse>(
  "pdpb.ScatterRegionResponse",
  scatterRegionResponse,
);

const splitRegionsRequest = {
  header: one(1, RequestHeader),
  splitKeys: repeated(bytes(2)),
  retryLimit: harmless(uint64(3), attempts),
};
export interface SplitRegionsRequest extends Values<typeof splitRegionsRequest> {}
export const SplitRegionsRequest = message<SplitRegionsRequest>(
  "pdpb.SplitRegionsRequest",
  splitRegionsRequest,
);

const splitRegionsResponse = {
  header: one(1, ResponseHeader),
  finishedPercentage: uint64(2),
  regionsId: repeated(uint64(3)),
};
export interface SplitRegionsResponse extends Values<typeof splitRegionsResponse> {}
export const SplitRegionsResponse = message<SplitRegionsResponse>(
  "pdpb.SplitRegionsResponse",
  splitRegionsResponse,
);

const splitAndScatterRegionsRequest = {
  header: one(1, RequestHeader),
  splitKeys: repeated(bytes(2)),
  group: string(3),
  retryLimit: harmless(uint64(4), attempts),
};
export interface SplitAndScatterRegionsRequest
  extends Values<typeof splitAndScatterRegionsRequest> {}
export const SplitAndScatterRegionsRequest = message<SplitAndScatterRegionsRequest>(
  "pdpb.SplitAndScatterRegionsRequest",
  splitAndScatterRegionsRequest,
);

const splitAndScatterRegionsResponse = {
  header: one(1, ResponseHeader),
  splitFinishedPercentage: uint64(2),
  scatterFinishedPercentage: uint64(3),
  regionsId: repeated(uint64(4)),
};
export interface SplitAndScatterRegionsResponse
  extends Values<typeof splitAndScatterRegionsResponse> {}
export const SplitAndScatterRegionsResponse = message<SplitAndScatterRegionsResponse>(
  "pdpb.SplitAndScatterRegionsResponse",
  splitAndScatterRegionsResponse,
);

const getOperatorRequest = {
  header: one(1, RequestHeader),
  regionId: uint64(2),
};
export interface GetOperatorRequest extends Values<typeof getOperatorRequest> {}
export const GetOperatorRequest = message<GetOperatorRequest>(
  "pdpb.GetOperatorRequest",
  getOperatorRequest,
);

const getOperatorResponse = {
  header: one(1, ResponseHeader),
  regionId: uint64(2),
  desc: bytes(3),
  status: enumeration(4),
  kind: bytes(5),
};
export interface GetOperatorResponse extends Values<typeof getOperatorResponse> {}
export const GetOperatorResponse = message<GetOperatorResponse>(
  "pdpb.GetOperatorResponse",
  getOperatorResponse,
);

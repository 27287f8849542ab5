// PD's resource manager: the resource groups of TiDB, and the request units (RU) that they grant.
// Groups in raw mode, which TiDB never creates, are left out.

import {
  bool,
  double,
  enumeration,
  harmless,
  int64,
  many,
  member,
  one,
  refused,
  repeated,
  string,
  uint32,
  uint64,
  type Values,
} from "./field.ts";
import { message, strictMessage } from "./message.ts";
import { service, stream, unary } from "./service.ts";

export const GroupMode = { unknown: 0, requestUnits: 1, raw: 2 } as const;

const failure = { message: string(1) };
export interface Failure extends Values<typeof failure> {}
export const Failure = message<Failure>("resource_manager.Error", failure);

const tokenLimitSettings = {
  fillRate: uint64(1),
  /** Positive: the bucket's capacity. Zero: it has none. Negative: the group has no limit. */
  burstLimit: int64(2),
  maxTokens: harmless(double(3), "It is stored. The burst limit bounds a bucket."),
};
export interface TokenLimitSettings extends Values<typeof tokenLimitSettings> {}
export const TokenLimitSettings = message<TokenLimitSettings>(
  "resource_manager.TokenLimitSettings",
  tokenLimitSettings,
);

const tokenBucket = {
  settings: one(1, TokenLimitSettings),
  tokens: harmless(double(2), "It is stored. A bucket fills at its rate."),
};
export interface TokenBucket extends Values<typeof tokenBucket> {}
export const TokenBucket = message<TokenBucket>("resource_manager.TokenBucket", tokenBucket);

const groupRequestUnitSettings = {
  ru: one(1, TokenBucket),
};
export interface GroupRequestUnitSettings extends Values<typeof groupRequestUnitSettings> {}
export const GroupRequestUnitSettings = message<GroupRequestUnitSettings>(
  "resource_manager.GroupRequestUnitSettings",
  groupRequestUnitSettings,
);

const runawayRule = {
  execElapsedTimeMs: uint64(1),
  processedKeys: int64(2),
  requestUnit: int64(3),
};
export interface RunawayRule extends Values<typeof runawayRule> {}
export const RunawayRule = message<RunawayRule>("resource_manager.RunawayRule", runawayRule);

const runawayWatch = {
  lastingDurationMs: int64(1),
  type: enumeration(2),
};
export interface RunawayWatch extends Values<typeof runawayWatch> {}
export const RunawayWatch = message<RunawayWatch>("resource_manager.RunawayWatch", runawayWatch);

const runawaySettings = {
  rule: one(1, RunawayRule),
  action: enumeration(2),
  watch: one(3, RunawayWatch),
  switchGroupName: string(4),
};
export interface RunawaySettings extends Values<typeof runawaySettings> {}
export const RunawaySettings = message<RunawaySettings>(
  "resource_manager.RunawaySettings",
  runawaySettings,
);

const backgroundSettings = {
  jobTypes: repeated(string(1)),
  utilizationLimit: uint64(2),
};
export interface BackgroundSettings extends Values<typeof backgroundSettings> {}
export const BackgroundSettings = message<BackgroundSettings>(
  "resource_manager.BackgroundSettings",
  backgroundSettings,
);

const forMetrics = "It is only for metrics. Limits count request units.";

const consumption = {
  rru: double(1),
  wru: double(2),
  readBytes: harmless(3, forMetrics),
  writeBytes: harmless(4, forMetrics),
  totalCpuTimeMs: harmless(5, forMetrics),
  sqlLayerCpuTimeMs: harmless(6, forMetrics),
  kvReadRpcCount: harmless(7, forMetrics),
  kvWriteRpcCount: harmless(8, forMetrics),
  readCrossAzTrafficBytes: harmless(9, forMetrics),
  writeCrossAzTrafficBytes: harmless(10, forMetrics),
  tikvRUV2: harmless(11, forMetrics),
  tidbRUV2: harmless(12, forMetrics),
  tiflashRUV2: harmless(13, forMetrics),
};
export interface Consumption extends Values<typeof consumption> {}
export const Consumption = message<Consumption>("resource_manager.Consumption", consumption);

const keyspaceIdValue = { value: member(uint32(1)), keyspaceIdentity: refused(2) };
export interface KeyspaceIDValue extends Values<typeof keyspaceIdValue> {}
const KeyspaceIDValue = strictMessage<KeyspaceIDValue>(
  "resource_manager.KeyspaceIDValue",
  keyspaceIdValue,
);

const sharedGroups = "All keyspaces use the same groups.";

const resourceGroup = {
  name: string(1),
  mode: enumeration(2),
  ruSettings: one(3, GroupRequestUnitSettings),
  priority: harmless(uint32(5), "It is stored, and affects only when requests run."),
  runawaySettings: harmless(one(6, RunawaySettings), "PD stores it for TiDB, which applies it."),
  backgroundSettings: harmless(
    one(7, BackgroundSettings),
    "It is stored, and affects only when requests run.",
  ),
  ruStats: harmless(one(8, Consumption), "Only responses have it."),
  rawResourceSettings: refused(4),
  keyspaceId: one(9, KeyspaceIDValue),
};
export interface ResourceGroup extends Values<typeof resourceGroup> {}
export const ResourceGroup = message<ResourceGroup>(
  "resource_manager.ResourceGroup",
  resourceGroup,
);

const listResourceGroupsRequest = {
  withRuStats: bool(1),
  keyspaceId: harmless(2, sharedGroups),
};
export interface ListResourceGroupsRequest extends Values<typeof listResourceGroupsRequest> {}
export const ListResourceGroupsRequest = message<ListResourceGroupsRequest>(
  "resource_manager.ListResourceGroupsRequest",
  listResourceGroupsRequest,
);

const listResourceGroupsResponse = {
  error: one(1, Failure),
  groups: many(2, ResourceGroup),
};
export interface ListResourceGroupsResponse extends Values<typeof listResourceGroupsResponse> {}
export const ListResourceGroupsResponse = message<ListResourceGroupsResponse>(
  "resource_manager.ListResourceGroupsResponse",
  listResourceGroupsResponse,
);

const getResourceGroupRequest = {
  resourceGroupName: string(1),
  withRuStats: bool(2),
  keyspaceId: harmless(3, sharedGroups),
};
export interface GetResourceGroupRequest extends Values<typeof getResourceGroupRequest> {}
export const GetResourceGroupRequest = message<GetResourceGroupRequest>(
  "resource_manager.GetResourceGroupRequest",
  getResourceGroupRequest,
);

const getResourceGroupResponse = {
  error: one(1, Failure),
  group: one(2, ResourceGroup),
};
export interface GetResourceGroupResponse extends Values<typeof getResourceGroupResponse> {}
export const GetResourceGroupResponse = message<GetResourceGroupResponse>(
  "resource_manager.GetResourceGroupResponse",
  getResourceGroupResponse,
);

const putResourceGroupRequest = {
  group: one(1, ResourceGroup),
};
export interface PutResourceGroupRequest extends Values<typeof putResourceGroupRequest> {}
export const PutResourceGroupRequest = strictMessage<PutResourceGroupRequest>(
  "resource_manager.PutResourceGroupRequest",
  putResourceGroupRequest,
);

const putResourceGroupResponse = {
  error: one(1, Failure),
  body: string(2),
};
export interface PutResourceGroupResponse extends Values<typeof putResourceGroupResponse> {}
export const PutResourceGroupResponse = message<PutResourceGroupResponse>(
  "resource_manager.PutResourceGroupResponse",
  putResourceGroupResponse,
);

const deleteResourceGroupRequest = {
  resourceGroupName: string(1),
  keyspaceId: one(2, KeyspaceIDValue),
};
export interface DeleteResourceGroupRequest extends Values<typeof deleteResourceGroupRequest> {}
export const DeleteResourceGroupRequest = strictMessage<DeleteResourceGroupRequest>(
  "resource_manager.DeleteResourceGroupRequest",
  deleteResourceGroupRequest,
);

const deleteResourceGroupResponse = {
  error: one(1, Failure),
  body: string(2),
};
export interface DeleteResourceGroupResponse extends Values<typeof deleteResourceGroupResponse> {}
export const DeleteResourceGroupResponse = message<DeleteResourceGroupResponse>(
  "resource_manager.DeleteResourceGroupResponse",
  deleteResourceGroupResponse,
);

const requestUnitItem = {
  type: enumeration(1),
  value: double(2),
};
export interface RequestUnitItem extends Values<typeof requestUnitItem> {}
export const RequestUnitItem = message<RequestUnitItem>(
  "resource_manager.RequestUnitItem",
  requestUnitItem,
);

const requestRU = {
  requestRu: many(1, RequestUnitItem),
};
export interface RequestRU extends Values<typeof requestRU> {}
export const RequestRU = message<RequestRU>(
  "resource_manager.TokenBucketRequest.RequestRU",
  requestRU,
);

const tokenBucketRequest = {
  resourceGroupName: string(1),
  ruItems: one(2, RequestRU),
  consumptionSinceLastRequest: one(4, Consumption),
  isBackground: bool(5),
  keyspaceId: harmless(7, sharedGroups),
  rawResourceItems: refused(3),
  isTiflash: harmless(6, "It only labels metrics."),
};
export interface TokenBucketRequest extends Values<typeof tokenBucketRequest> {}
export const TokenBucketRequest = message<TokenBucketRequest>(
  "resource_manager.TokenBucketRequest",
  tokenBucketRequest,
);

const tokenBucketsRequest = {
  requests: many(1, TokenBucketRequest),
  targetRequestPeriodMs: uint64(2),
  clientUniqueId: uint64(3),
};
export interface TokenBucketsRequest extends Values<typeof tokenBucketsRequest> {}
export const TokenBucketsRequest = message<TokenBucketsRequest>(
  "resource_manager.TokenBucketsRequest",
  tokenBucketsRequest,
);

const grantedRUTokenBucket = {
  type: enumeration(1),
  grantedTokens: one(2, TokenBucket),
  /** The client spreads the tokens over this time. Zero means that it has them at once. */
  trickleTimeMs: int64(3),
};
export interface GrantedRUTokenBucket extends Values<typeof grantedRUTokenBucket> {}
export const GrantedRUTokenBucket = message<GrantedRUTokenBucket>(
  "resource_manager.GrantedRUTokenBucket",
  grantedRUTokenBucket,
);

const tokenBucketResponse = {
  resourceGroupName: string(1),
  grantedRuTokens: many(2, GrantedRUTokenBucket),
};
export interface TokenBucketResponse extends Values<typeof tokenBucketResponse> {}
export const TokenBucketResponse = message<TokenBucketResponse>(
  "resource_manager.TokenBucketResponse",
  tokenBucketResponse,
);

const tokenBucketsResponse = {
  error: one(1, Failure),
  responses: many(2, TokenBucketResponse),
};
export interface TokenBucketsResponse extends Values<typeof tokenBucketsResponse> {}
export const TokenBucketsResponse = message<TokenBucketsResponse>(
  "resource_manager.TokenBucketsResponse",
  tokenBucketsResponse,
);

export const ResourceManager = service("resource_manager.ResourceManager", {
  ListResourceGroups: unary(ListResourceGroupsRequest, ListResourceGroupsResponse),
  GetResourceGroup: unary(GetResourceGroupRequest, GetResourceGroupResponse),
  AddResourceGroup: unary(PutResourceGroupRequest, PutResourceGroupResponse),
  ModifyResourceGroup: unary(PutResourceGroupRequest, PutResourceGroupResponse),
  DeleteResourceGroup: unary(DeleteResourceGroupRequest, DeleteResourceGroupResponse),
  AcquireTokenBuckets: stream(TokenBucketsRequest, TokenBucketsResponse),
});

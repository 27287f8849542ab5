// The etcd v3 API that PD serves: keys, transactions, leases, watches and the member list.

import type { Message } from "./codec.ts";
import {
  bool,
  bytes,
  enumeration,
  int64,
  many,
  one,
  repeated,
  string,
  uint64,
  type Values,
} from "./field.ts";
import { type Choice, choice, message } from "./message.ts";
import { service, stream, unary } from "./service.ts";

const responseHeader = {
  clusterId: uint64(1),
  memberId: uint64(2),
  revision: int64(3),
  raftTerm: uint64(4),
};
export interface ResponseHeader extends Values<typeof responseHeader> {}
export const ResponseHeader = message<ResponseHeader>(
  "etcdserverpb.ResponseHeader",
  responseHeader,
);

const member = {
  id: uint64(1),
  name: string(2),
  peerUrls: repeated(string(3)),
  clientUrls: repeated(string(4)),
  isLearner: bool(5),
};
export interface Member extends Values<typeof member> {}
export const Member = message<Member>("etcdserverpb.Member", member);

const memberListRequest = { linearizable: bool(1) };
export interface MemberListRequest extends Values<typeof memberListRequest> {}
export const MemberListRequest = message<MemberListRequest>(
  "etcdserverpb.MemberListRequest",
  memberListRequest,
);

const memberListResponse = { header: one(1, ResponseHeader), members: many(2, Member) };
export interface MemberListResponse extends Values<typeof memberListResponse> {}
export const MemberListResponse = message<MemberListResponse>(
  "etcdserverpb.MemberListResponse",
  memberListResponse,
);

const keyValue = {
  key: bytes(1),
  createRevision: int64(2),
  modRevision: int64(3),
  version: int64(4),
  value: bytes(5),
  lease: int64(6),
};
export interface KeyValue extends Values<typeof keyValue> {}
export const KeyValue = message<KeyValue>("mvccpb.KeyValue", keyValue);

export const SortOrder = { none: 0, ascend: 1, descend: 2 } as const;
export const SortTarget = { key: 0, version: 1, create: 2, mod: 3, value: 4 } as const;

const rangeRequest = {
  key: bytes(1),
  rangeEnd: bytes(2),
  limit: int64(3),
  revision: int64(4),
  sortOrder: enumeration(5),
  sortTarget: enumeration(6),
  serializable: bool(7),
  keysOnly: bool(8),
  countOnly: bool(9),
  minModRevision: int64(10),
  maxModRevision: int64(11),
  minCreateRevision: int64(12),
  maxCreateRevision: int64(13),
};
export interface RangeRequest extends Values<typeof rangeRequest> {}
export const RangeRequest = message<RangeRequest>("etcdserverpb.RangeRequest", rangeRequest);

const rangeResponse = {
  header: one(1, ResponseHeader),
  kvs: many(2, KeyValue),
  more: bool(3),
  count: int64(4),
};
export interface RangeResponse extends Values<typeof rangeResponse> {}
export const RangeResponse = message<RangeResponse>("etcdserverpb.RangeResponse", rangeResponse);

const putRequest = {
  key: bytes(1),
  value: bytes(2),
  lease: int64(3),
  prevKv: bool(4),
  ignoreValue: bool(5),
  ignoreLease: bool(6),
};
export interface PutRequest extends Values<typeof putRequest> {}
export const PutRequest = message<PutRequest>("etcdserverpb.PutRequest", putRequest);

const putResponse = { header: one(1, ResponseHeader), prevKv: one(2, KeyValue) };
export interface PutResponse extends Values<typeof putResponse> {}
export const PutResponse = message<PutResponse>("etcdserverpb.PutResponse", putResponse);

const deleteRangeRequest = { key: bytes(1), rangeEnd: bytes(2), prevKv: bool(3) };
export interface DeleteRangeRequest extends Values<typeof deleteRangeRequest> {}
export const DeleteRangeRequest = message<DeleteRangeRequest>(
  "etcdserverpb.DeleteRangeRequest",
  deleteRangeRequest,
);

const deleteRangeResponse = {
  header: one(1, ResponseHeader),
  deleted: int64(2),
  prevKvs: many(3, KeyValue),
};
export interface DeleteRangeResponse extends Values<typeof deleteRangeResponse> {}
export const DeleteRangeResponse = message<DeleteRangeResponse>(
  "etcdserverpb.DeleteRangeResponse",
  deleteRangeResponse,
);

export const CompareResult = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const;
export const CompareTarget = { version: 0, create: 1, mod: 2, value: 3, lease: 4 } as const;

const compare = {
  result: enumeration(1),
  target: enumeration(2),
  key: bytes(3),
  version: int64(4),
  createRevision: int64(5),
  modRevision: int64(6),
  value: bytes(7),
  lease: int64(8),
  rangeEnd: bytes(64),
};
export interface Compare extends Values<typeof compare> {}
export const Compare = message<Compare>("etcdserverpb.Compare", compare);

/** Above the deepest transaction that the limit of operations allows. */
const txnDepthMax = 256;

/** Refers to a message that contains itself, and limits the depth of the decoder's recursion. */
function nested<Value>(name: string, target: () => Message<Value>): Message<Value> {
  let depth = 0;
  return {
    name,
    decode: (frame) => target().decode(frame),
    encode: (value) => target().encode(value),
    write: (writer, value) => target().write(writer, value),
    read(reader, end) {
      if (depth >= txnDepthMax) reader.fail("transactions are nested too deeply");
      depth += 1;
      try {
        return target().read(reader, end);
      } finally {
        depth -= 1;
      }
    },
  };
}

export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}
const requestOp = {
  range: one(1, RangeRequest),
  put: one(2, PutRequest),
  deleteRange: one(3, DeleteRangeRequest),
  txn: one(
    4,
    nested<TxnRequest>("etcdserverpb.TxnRequest", () => TxnRequest),
  ),
};
export type RequestOp = Choice<typeof requestOp> | null;
export const RequestOp = choice("etcdserverpb.RequestOp", requestOp);
export const TxnRequest: Message<TxnRequest> = message("etcdserverpb.TxnRequest", {
  compare: many(1, Compare),
  success: many(2, RequestOp),
  failure: many(3, RequestOp),
});

export interface TxnResponse {
  readonly header: ResponseHeader | null;
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}
const responseOp = {
  range: one(1, RangeResponse),
  put: one(2, PutResponse),
  deleteRange: one(3, DeleteRangeResponse),
  txn: one(
    4,
    nested<TxnResponse>("etcdserverpb.TxnResponse", () => TxnResponse),
  ),
};
export type ResponseOp = Choice<typeof responseOp> | null;
export const ResponseOp = choice("etcdserverpb.ResponseOp", responseOp);
export const TxnResponse: Message<TxnResponse> = message("etcdserverpb.TxnResponse", {
  header: one(1, ResponseHeader),
  succeeded: bool(2),
  responses: many(3, ResponseOp),
});

const compactionRequest = { revision: int64(1), physical: bool(2) };
export interface CompactionRequest extends Values<typeof compactionRequest> {}
export const CompactionRequest = message<CompactionRequest>(
  "etcdserverpb.CompactionRequest",
  compactionRequest,
);

const compactionResponse = { header: one(1, ResponseHeader) };
export interface CompactionResponse extends Values<typeof compactionResponse> {}
export const CompactionResponse = message<CompactionResponse>(
  "etcdserverpb.CompactionResponse",
  compactionResponse,
);

const leaseGrantRequest = { ttl: int64(1), id: int64(2) };
export interface LeaseGrantRequest extends Values<typeof leaseGrantRequest> {}
export const LeaseGrantRequest = message<LeaseGrantRequest>(
  "etcdserverpb.LeaseGrantRequest",
  leaseGrantRequest,
);

const leaseGrantResponse = { header: one(1, ResponseHeader), id: int64(2), ttl: int64(3) };
export interface LeaseGrantResponse extends Values<typeof leaseGrantResponse> {}
export const LeaseGrantResponse = message<LeaseGrantResponse>(
  "etcdserverpb.LeaseGrantResponse",
  leaseGrantResponse,
);

const leaseRevokeRequest = { id: int64(1) };
export interface LeaseRevokeRequest extends Values<typeof leaseRevokeRequest> {}
export const LeaseRevokeRequest = message<LeaseRevokeRequest>(
  "etcdserverpb.LeaseRevokeRequest",
  leaseRevokeRequest,
);

const leaseRevokeResponse = { header: one(1, ResponseHeader) };
export interface LeaseRevokeResponse extends Values<typeof leaseRevokeResponse> {}
export const LeaseRevokeResponse = message<LeaseRevokeResponse>(
  "etcdserverpb.LeaseRevokeResponse",
  leaseRevokeResponse,
);

const leaseKeepAliveRequest = { id: int64(1) };
export interface LeaseKeepAliveRequest extends Values<typeof leaseKeepAliveRequest> {}
export const LeaseKeepAliveRequest = message<LeaseKeepAliveRequest>(
  "etcdserverpb.LeaseKeepAliveRequest",
  leaseKeepAliveRequest,
);

const leaseKeepAliveResponse = { header: one(1, ResponseHeader), id: int64(2), ttl: int64(3) };
export interface LeaseKeepAliveResponse extends Values<typeof leaseKeepAliveResponse> {}
export const LeaseKeepAliveResponse = message<LeaseKeepAliveResponse>(
  "etcdserverpb.LeaseKeepAliveResponse",
  leaseKeepAliveResponse,
);

const leaseTimeToLiveRequest = { id: int64(1), keys: bool(2) };
export interface LeaseTimeToLiveRequest extends Values<typeof leaseTimeToLiveRequest> {}
export const LeaseTimeToLiveRequest = message<LeaseTimeToLiveRequest>(
  "etcdserverpb.LeaseTimeToLiveRequest",
  leaseTimeToLiveRequest,
);

const leaseTimeToLiveResponse = {
  header: one(1, ResponseHeader),
  id: int64(2),
  ttl: int64(3),
  grantedTtl: int64(4),
  keys: repeated(bytes(5)),
};
export interface LeaseTimeToLiveResponse extends Values<typeof leaseTimeToLiveResponse> {}
export const LeaseTimeToLiveResponse = message<LeaseTimeToLiveResponse>(
  "etcdserverpb.LeaseTimeToLiveResponse",
  leaseTimeToLiveResponse,
);

export const LeaseLeasesRequest = message<object>("etcdserverpb.LeaseLeasesRequest", {});

const leaseStatus = { id: int64(1) };
export interface LeaseStatus extends Values<typeof leaseStatus> {}
export const LeaseStatus = message<LeaseStatus>("etcdserverpb.LeaseStatus", leaseStatus);

const leaseLeasesResponse = { header: one(1, ResponseHeader), leases: many(2, LeaseStatus) };
export interface LeaseLeasesResponse extends Values<typeof leaseLeasesResponse> {}
export const LeaseLeasesResponse = message<LeaseLeasesResponse>(
  "etcdserverpb.LeaseLeasesResponse",
  leaseLeasesResponse,
);

/** A watch filter has the number of the event type that it drops. */
export const EventType = { put: 0, delete: 1 } as const;

const event = { type: enumeration(1), kv: one(2, KeyValue), prevKv: one(3, KeyValue) };
export interface Event extends Values<typeof event> {}
export const Event = message<Event>("mvccpb.Event", event);

const watchCreateRequest = {
  key: bytes(1),
  rangeEnd: bytes(2),
  startRevision: int64(3),
  progressNotify: bool(4),
  filters: repeated(enumeration(5)),
  prevKv: bool(6),
  watchId: int64(7),
};
export interface WatchCreateRequest extends Values<typeof watchCreateRequest> {}
export const WatchCreateRequest = message<WatchCreateRequest>(
  "etcdserverpb.WatchCreateRequest",
  watchCreateRequest,
);

const watchCancelRequest = { watchId: int64(1) };
export interface WatchCancelRequest extends Values<typeof watchCancelRequest> {}
export const WatchCancelRequest = message<WatchCancelRequest>(
  "etcdserverpb.WatchCancelRequest",
  watchCancelRequest,
);

const watchRequest = {
  create: one(1, WatchCreateRequest),
  cancel: one(2, WatchCancelRequest),
  progress: one(3, message<object>("etcdserverpb.WatchProgressRequest", {})),
};
export type WatchRequest = Choice<typeof watchRequest> | null;
export const WatchRequest = choice("etcdserverpb.WatchRequest", watchRequest);

const watchResponse = {
  header: one(1, ResponseHeader),
  watchId: int64(2),
  created: bool(3),
  canceled: bool(4),
  compactRevision: int64(5),
  cancelReason: string(6),
  events: many(11, Event),
};
export interface WatchResponse extends Values<typeof watchResponse> {}
export const WatchResponse = message<WatchResponse>("etcdserverpb.WatchResponse", watchResponse);

export const StatusRequest = message<object>("etcdserverpb.StatusRequest", {});

const statusResponse = {
  header: one(1, ResponseHeader),
  version: string(2),
  dbSize: int64(3),
  leader: uint64(4),
  dbSizeInUse: int64(9),
};
export interface StatusResponse extends Values<typeof statusResponse> {}
export const StatusResponse = message<StatusResponse>(
  "etcdserverpb.StatusResponse",
  statusResponse,
);

export const Cluster = service("etcdserverpb.Cluster", {
  MemberList: unary(MemberListRequest, MemberListResponse),
});

export const KV = service("etcdserverpb.KV", {
  Range: unary(RangeRequest, RangeResponse),
  Put: unary(PutRequest, PutResponse),
  DeleteRange: unary(DeleteRangeRequest, DeleteRangeResponse),
  Txn: unary(TxnRequest, TxnResponse),
  Compact: unary(CompactionRequest, CompactionResponse),
});

export const Lease = service("etcdserverpb.Lease", {
  LeaseGrant: unary(LeaseGrantRequest, LeaseGrantResponse),
  LeaseRevoke: unary(LeaseRevokeRequest, LeaseRevokeResponse),
  LeaseKeepAlive: stream(LeaseKeepAliveRequest, LeaseKeepAliveResponse),
  LeaseTimeToLive: unary(LeaseTimeToLiveRequest, LeaseTimeToLiveResponse),
  LeaseLeases: unary(LeaseLeasesRequest, LeaseLeasesResponse),
});

export const Watch = service("etcdserverpb.Watch", {
  Watch: stream(WatchRequest, WatchResponse),
});

export const Maintenance = service("etcdserverpb.Maintenance", {
  Status: unary(StatusRequest, StatusResponse),
});

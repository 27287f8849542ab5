// The context of every store request, and other types that requests share.

import {
  bool,
  bytes,
  enumeration,
  harmless,
  member,
  one,
  refused,
  repeated,
  string,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message, strictMessage } from "../message.ts";
import * as metapb from "../metapb.ts";

export const CommandPri = {
  normal: 0,
  low: 1,
  high: 2,
} as const;

export const IsolationLevel = {
  si: 0,
  rc: 1,
  rcCheckTs: 2,
} as const;

export const APIVersion = {
  v1: 0,
  v1Ttl: 1,
  v2: 2,
  v3: 3,
} as const;

const diagnostic = "It only asks for statistics or traces, or labels them.";

const scheduling = "It affects only when the request runs.";

const context = {
  regionId: uint64(1),
  regionEpoch: one(2, metapb.RegionEpoch),
  peer: one(3, metapb.Peer),
  term: harmless(uint64(5), "The store checks that it leads in its current term."),
  priority: harmless(enumeration(6), scheduling),
  isolationLevel: enumeration(7),
  notFillCache: harmless(bool(8), "It affects only what is cached."),
  replicaRead: bool(12),
  resolvedLocks: repeated(uint64(13)),
  maxExecutionDurationMs: uint64(14),
  staleRead: bool(17),
  isRetryRequest: bool(20),
  apiVersion: enumeration(21),
  committedLocks: repeated(uint64(22)),
  requestSource: string(24),
  busyThresholdMs: harmless(uint32(27), scheduling),
  keyspaceName: harmless(string(31), "In API V2, each key starts with its keyspace."),
  keyspaceId: harmless(member(uint32(32)), "In API V2, each key starts with its keyspace."),
  bucketsVersion: harmless(uint64(33), "Regions have no buckets."),
  clusterId: uint64(35),
  syncLog: harmless(9, "Every acknowledged write is synced."),
  recordTimeStat: harmless(10, diagnostic),
  recordScanStat: harmless(11, diagnostic),
  resourceGroupTag: harmless(18, diagnostic),
  traceContext: harmless(23, diagnostic),
  requestOrigin: harmless(29, diagnostic),
  sourceStmt: harmless(34, diagnostic),
  traceId: harmless(36, diagnostic),
  traceControlFlags: harmless(37, diagnostic),
  appliedIndex: harmless(15, "It permits a follower to read, which then asks its leader instead."),
  taskId: harmless(16, scheduling),
  resourceControlContext: harmless(28, scheduling),
  diskFullOpt: harmless(
    19,
    "A full disk refuses new values with an error, and accepts all other writes.",
  ),
  txnSource: harmless(25, "Only TiCDC reads it, and TiCDC is not supported."),
  keyspaceIdentity: refused(38),
};
export interface Context extends Values<typeof context> {}
export const Context = message<Context>("kvrpcpb.Context", context);

const keyRange = {
  startKey: bytes(1),
  endKey: bytes(2),
};
export interface KeyRange extends Values<typeof keyRange> {}
export const KeyRange = strictMessage<KeyRange>("kvrpcpb.KeyRange", keyRange);

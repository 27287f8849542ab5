// Sampan's own call from stores to PD for disaster recovery (see recovery/).

import { KeyValue } from "../etcdserverpb.ts";
import { bool, bytes, many, one, repeated, string, uint32, uint64, type Values } from "../field.ts";
import { message } from "../message.ts";
import * as metapb from "../metapb.ts";

const pdRecord = { key: bytes(1), value: bytes(2) };
export interface PdRecord extends Values<typeof pdRecord> {}
export const PdRecord = message<PdRecord>("sampan.PdRecord", pdRecord);

/** What a store keeps of PD's data. Stores write it to disk. */
const pdCopy = {
  records: many(1, PdRecord),
  /** The etcd keys that have no lease. */
  etcdKeys: many(2, KeyValue),
  /** The number of such keys that did not fit. */
  etcdKeysOmitted: uint32(3),
  /** How often PD has been rebuilt. */
  rebuilds: uint64(4),
};
export interface PdCopy extends Values<typeof pdCopy> {}
export const PdCopy = message<PdCopy>("sampan.PdCopy", pdCopy);

const replicaReport = {
  region: one(1, metapb.Region),
  isFrozen: bool(2),
  isPinned: bool(3),
  lastTerm: uint64(4),
  lastIndex: uint64(5),
  hasUnapplied: bool(6),
};
export interface ReplicaReport extends Values<typeof replicaReport> {}
export const ReplicaReport = message<ReplicaReport>("sampan.ReplicaReport", replicaReport);

const tombstone = { regionId: uint64(1), confVer: uint64(2) };
export interface Tombstone extends Values<typeof tombstone> {}
export const Tombstone = message<Tombstone>("sampan.Tombstone", tombstone);

const storeReport = { replicas: many(1, ReplicaReport), tombstones: many(2, Tombstone) };
export interface StoreReport extends Values<typeof storeReport> {}
export const StoreReport = message<StoreReport>("sampan.StoreReport", storeReport);

/** A `StoreReport` whose replicas are still encoded. */
const shallowReport = { ...storeReport, replicas: repeated(bytes(1)) };
export interface ShallowReport extends Values<typeof shallowReport> {}
export const ShallowReport = message<ShallowReport>("sampan.ShallowReport", shallowReport);

/** What a store sends to a PD without data, so that it can be rebuilt. */
const rebuildOffer = {
  /** An encoded `StoreReport`. PD decodes it only for a plan, because it is large and often repeated. */
  report: bytes(1),
  /** Absent if the store has never run with a PD that sends copies. */
  copy: one(2, PdCopy),
  /** PD's time when it last confirmed the copy. */
  copiedAt: uint64(3),
  /** The latest timestamp that the store has evidence of. */
  timestamp: uint64(4),
  /** The store may have collected garbage up to here. */
  safePoint: uint64(5),
  /** Empty while the store waits to start. */
  address: string(6),
  /** The keyspaces of which the store has keys. */
  keyspaceIds: repeated(uint32(7)),
};
export interface RebuildOffer extends Values<typeof rebuildOffer> {}
export const RebuildOffer = message<RebuildOffer>("sampan.RebuildOffer", rebuildOffer);

const recoveryStep = {
  /** The replica to change, in the epoch that was reported. Absent if there is none. */
  replica: one(1, metapb.Region),
  /** If true, the store applies the replica's log. Otherwise it replaces the replica. */
  appliesLog: bool(2),
  regions: many(3, metapb.Region),
};
export interface RecoveryStep extends Values<typeof recoveryStep> {}
export const RecoveryStep = message<RecoveryStep>("sampan.RecoveryStep", recoveryStep);

/** It has no header, because a store also sends it to a PD with another cluster ID. */
const recoverySyncRequest = {
  /** Both are 0 for a store without data. */
  clusterId: uint64(1),
  storeId: uint64(2),
  /** These describe the store's copy. */
  copyDigest: bytes(3),
  rebuilds: uint64(4),
  /** The round that the report is for. */
  round: uint64(5),
  report: one(6, StoreReport),
  offer: one(7, RebuildOffer),
};
export interface RecoverySyncRequest extends Values<typeof recoverySyncRequest> {}
export const RecoverySyncRequest = message<RecoverySyncRequest>(
  "sampan.RecoverySyncRequest",
  recoverySyncRequest,
);

const recoverySyncResponse = {
  clusterId: uint64(1),
  /** True if PD has no data, and the stores of another cluster have reached it. */
  awaitsRebuild: bool(2),
  /** True if the store has been declared lost. */
  isLost: bool(3),
  /** An encoded `PdCopy`, or empty if the store's is current. */
  copy: bytes(4),
  /** PD's time, or 0 if this PD does not confirm the store's copy. */
  timestamp: uint64(5),
  /** True during a recovery, when the store calls more often. */
  isActive: bool(6),
  /** If not 0, the store runs the steps and then reports for this round. */
  round: uint64(7),
  steps: many(8, RecoveryStep),
  /** True while PD is busy with a rebuild and has the store's offer, which it need not repeat. */
  keepsOffer: bool(9),
};
export interface RecoverySyncResponse extends Values<typeof recoverySyncResponse> {}
export const RecoverySyncResponse = message<RecoverySyncResponse>(
  "sampan.RecoverySyncResponse",
  recoverySyncResponse,
);

// Builds the records of a PD that has lost its data from what the stores offer: the newest copy of
// the old records, and their own regions and timestamps.

import { err, ok, type Result } from "@sampan/env";
import {
  composeTimestamp,
  isSameEnd,
  latest,
  type Region,
  type StoreId,
  type Timestamp,
} from "../core/index.ts";
import type { WriteBatch } from "../engine/engine.ts";
import { putChange } from "../pd/etcd/records.ts";
import { versionOf } from "../pd/etcd/state.ts";
import type { Pacer } from "../pd/pacer.ts";
import {
  clusterIdKey,
  gcSafePointKey,
  idBoundKey,
  keyspacePrefix,
  putNumber,
  rebuildsKey,
  recordKey,
  storePrefix,
  timeBoundKey,
  txnSafePointKey,
} from "../pd/records.ts";
import { lostStore, release, type StoreMessage } from "../pd/stores.ts";
import { KeyspaceMeta, KeyspaceState } from "../proto/keyspacepb.ts";
import * as metapb from "../proto/metapb.ts";
import type { PdCopy, RebuildOffer } from "../proto/pdpb/recovery.ts";
import type { StoreState } from "../store/replicas/forced-recovery.ts";
import { newestPieces, type Piece, planRecovery } from "./plan.ts";
import { ReportReader } from "./reports.ts";

export interface Offer extends RebuildOffer {
  readonly clusterId: bigint;
  readonly storeId: StoreId;
}

export interface Rebuild {
  readonly clusterId: bigint;
  /** Null if no store has a copy. */
  readonly copy: PdCopy | null;
  readonly copiedAt: Timestamp;
  readonly survivors: readonly StoreId[];
  /** All store records, with the lost stores as tombstones. */
  readonly stores: readonly StoreMessage[];
  /** They cover all keys. */
  readonly regions: readonly Region[];
  readonly damaged: readonly Piece[];
  /** The keyspaces that have keys but are not in the copy. Their names are made up. */
  readonly keyspaces: readonly { readonly id: number; readonly name: string }[];
  /** No ID or timestamp at or above these was ever allocated. */
  readonly idBound: number;
  readonly timeBound: Timestamp;
  readonly safePoint: Timestamp;
}

export interface Obstacle {
  /** True if it may end without the operator, as when a store is still starting. */
  readonly mayPass: boolean;
  readonly reason: string;
}

// The old PD went on after the last copy. The margins are far more than it can have used since.
const idMargin = 100_000_000;
const timeMargin = composeTimestamp(30_000, 0);
const revisionMargin = 100_000_000n;

export async function planRebuild(
  offers: readonly Offer[],
  lost: readonly StoreId[],
  pacer: Pacer,
): Promise<Result<Rebuild, Obstacle>> {
  const [newest] = offers.toSorted(byNewestCopy);
  if (newest === undefined) {
    const way = "start the stores with the address of this placement driver as --pd";
    return err({ mayPass: true, reason: `no store with data has connected: ${way}` });
  }
  const { clusterId, copiedAt, copy } = newest;
  const stranger = offers.find((offer) => offer.clusterId !== clusterId);
  if (stranger !== undefined) {
    const stores = [newest, stranger].map((each) => `store ${each.storeId} of ${each.clusterId}`);
    const reason = `stores of two clusters have connected (${stores.join(", ")}): stop the wrong one`;
    return err({ mayPass: false, reason });
  }
  const records = new Map(storesOf(copy).map((store) => [Number(store.id), store]));
  const hasLeft = (id: StoreId) => records.get(id)?.state === metapb.StoreState.tombstone;
  const present = offers.filter(({ storeId }) => !hasLeft(storeId));
  const read = await readStates(present, pacer);
  if (!read.ok) return read;
  const states = read.value;
  const alive = lost.find((id) => states.has(id));
  if (alive !== undefined) return err({ mayPass: false, reason: stillAlive(alive) });

  const pieces = await newestPieces(states, pacer);
  const known = new Set([...records.keys(), ...states.keys()]);
  await pacer.each(pieces, ({ replica }) => {
    for (const { storeId } of replica?.region.peers ?? []) known.add(storeId);
  });
  // Without a copy, a lost store may have left no trace on the others.
  const unknown = copy === null ? undefined : lost.find((id) => !known.has(id));
  if (unknown !== undefined) return err({ mayPass: false, reason: `store ${unknown} not found` });
  const missing = [...known].filter((id) => !states.has(id) && !hasLeft(id) && !lost.includes(id));
  if (missing.length > 0) {
    const addressOf = (id: StoreId) => records.get(id)?.address ?? "";
    return err({ mayPass: true, reason: notReported(missing, addressOf, lost) });
  }
  // Without a copy, a store that shares no region with the others shows only as a gap.
  if (copy === null && lost.length === 0 && pieces.some(({ replica }) => replica === null)) {
    const reason = "some keys are on none of the stores that have connected: start all stores";
    return err({ mayPass: true, reason });
  }

  for (const { address, storeId } of present) {
    const store = { id: BigInt(storeId), address, peerAddress: address, version: release };
    const nodeState = metapb.NodeState.serving;
    if (!records.has(storeId)) records.set(storeId, { ...store, nodeState });
  }
  let idBound =
    idMargin +
    Math.max(Number(numberIn(copy, idBoundKey)), await highestId(states, pacer), ...records.keys());
  for (const id of lost) {
    if (id >= idBound) return err({ mayPass: false, reason: `store ${id} not found` });
    records.set(id, lostStore(records.get(id) ?? { id: BigInt(id) }));
  }
  const regions: Region[] = [];
  await pacer.each(pieces, (piece) =>
    regions.push(wholeRegionOf(piece) ?? placeholder(piece, idBound++)),
  );
  return ok({
    clusterId,
    copy,
    copiedAt,
    survivors: [...states.keys()].sort((a, b) => a - b),
    stores: [...records.values()],
    regions,
    damaged: (await planRecovery(states, pacer)).damaged,
    keyspaces: unknownKeyspaces(copy, present),
    idBound,
    timeBound: latest(0n, ...offers.map(({ timestamp }) => timestamp)) + timeMargin,
    safePoint: latest(numberIn(copy, gcSafePointKey), ...offers.map(({ safePoint }) => safePoint)),
  });
}

async function readStates(
  offers: readonly Offer[],
  pacer: Pacer,
): Promise<Result<ReadonlyMap<StoreId, StoreState>, Obstacle>> {
  const reader = new ReportReader();
  const states = new Map<StoreId, StoreState>();
  for (const { report, storeId } of offers) {
    const state = await reader.decode(storeId, report, pacer);
    if (state === null)
      return err({ mayPass: false, reason: `the report of store ${storeId} is malformed` });
    states.set(storeId, state);
  }
  return ok(states);
}

async function highestId(states: ReadonlyMap<StoreId, StoreState>, pacer: Pacer): Promise<number> {
  let highest = 0;
  for (const { replicas, tombstones } of states.values()) {
    for (const id of tombstones.keys()) highest = Math.max(highest, id);
    await pacer.each(replicas, ({ region }) => {
      highest = region.peers.reduce(
        (most, { id }) => Math.max(most, id),
        Math.max(highest, region.id),
      );
    });
  }
  return highest;
}

/** Adds all records but the regions. `now` is the last timestamp of the PD that they replace. */
export function putRebuild(batch: WriteBatch, rebuild: Rebuild, now: Timestamp): void {
  const { copy, safePoint } = rebuild;
  for (const { key, value } of copy?.records ?? []) batch.put("raft", key, value);
  putNumber(batch, clusterIdKey, rebuild.clusterId);
  putNumber(batch, rebuildsKey, (copy?.rebuilds ?? 0n) + 1n);
  putNumber(batch, idBoundKey, BigInt(rebuild.idBound));
  putNumber(batch, timeBoundKey, latest(rebuild.timeBound, now + composeTimestamp(1, 0)));
  putNumber(batch, gcSafePointKey, safePoint);
  putNumber(batch, txnSafePointKey, latest(safePoint, numberIn(copy, txnSafePointKey)));
  for (const store of rebuild.stores) {
    batch.put("raft", recordKey(storePrefix, store.id), metapb.Store.encode(store));
  }
  for (const keyspace of rebuild.keyspaces) {
    const record = KeyspaceMeta.encode({ ...keyspace, state: KeyspaceState.enabled });
    batch.put("raft", recordKey(keyspacePrefix, BigInt(keyspace.id)), record);
  }
  // The keys get one new revision and no history, so a client that resumes a watch reads them again.
  const keys = copy?.etcdKeys ?? [];
  if (keys.length === 0) return;
  const revision = keys.reduce((last, kv) => latest(last, kv.modRevision), 0n) + revisionMargin;
  const versions = keys.map((kv, at) => versionOf({ ...kv, modRevision: revision }, at));
  putChange(batch, { versions, compaction: { revision, dropped: [] } });
}

export function stillAlive(id: StoreId): string {
  return (
    `store ${id} is not lost, because it was running a moment ago: ` +
    "leave it out, or stop it and try again in 10 seconds"
  );
}

export function notReported(
  missing: readonly StoreId[],
  addressOf: (id: StoreId) => string,
  lost: readonly StoreId[],
): string {
  const names = missing.map((id) => `store ${id}${addressOf(id) && ` (${addressOf(id)})`}`);
  const all = [...lost, ...missing].sort((a, b) => a - b);
  return (
    `there is no report from ${names.join(", ")}: start every store that has its data, with this ` +
    `release, and name the others, as in sampan kv recover --lost ${all.join(",")}`
  );
}

function byNewestCopy(a: Offer, b: Offer): number {
  const rebuildsOf = ({ copy }: Offer) => copy?.rebuilds ?? -1n;
  return Number(rebuildsOf(b) - rebuildsOf(a)) || Number(b.copiedAt - a.copiedAt);
}

function storesOf(copy: PdCopy | null): readonly StoreMessage[] {
  return recordsIn(copy, storePrefix).flatMap(({ value }) => {
    const store = metapb.Store.decode(value);
    return store.ok ? store.value : [];
  });
}

/** Without a record, such a keyspace's ID would be given to a new one, along with its keys. */
function unknownKeyspaces(copy: PdCopy | null, offers: readonly Offer[]): Rebuild["keyspaces"] {
  const ids = new Set(offers.flatMap(({ keyspaceIds }) => keyspaceIds));
  // The default keyspace has no record.
  ids.delete(0);
  for (const { key } of recordsIn(copy, keyspacePrefix)) {
    ids.delete(Number(Buffer.from(key).readBigUInt64BE(keyspacePrefix.length)));
  }
  return [...ids].sort((a, b) => a - b).map((id) => ({ id, name: `recovered-${id}` }));
}

function recordsIn(copy: PdCopy | null, prefix: Buffer): PdCopy["records"] {
  return (copy?.records ?? []).filter(({ key }) => prefix.equals(key.subarray(0, prefix.length)));
}

function numberIn(copy: PdCopy | null, key: Buffer): bigint {
  const [record] = recordsIn(copy, key);
  return record === undefined ? 0n : Buffer.from(record.value).readBigUInt64BE();
}

function wholeRegionOf({ endKey, replica, startKey }: Piece): Region | null {
  if (replica === null) return null;
  const { region } = replica;
  return isSameEnd(region.startKey, startKey) && isSameEnd(region.endKey, endKey) ? region : null;
}

/** Stands for keys whose current region is unknown, until its leader reports or it is recovered. */
function placeholder({ endKey, startKey }: Piece, id: number): Region {
  // Version 0 is that of a PD without regions, and could not replace it.
  return { id, startKey, endKey, epoch: { confVersion: 0, version: 1 }, peers: [] };
}

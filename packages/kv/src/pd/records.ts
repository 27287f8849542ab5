// PD's records, in the raft column family. They can share an engine with a store, whose records
// start with 01 01 to 01 03, 01 63 and 01 65. All numbers are big-endian u64. Keys:
//
//   01 70 42             the time by which barriers expire, as JSON; see gc/barriers.ts
//   01 70 43             the history of the leaders' wall clocks, as JSON
//   01 70 45             the keys and leases of the etcd API; see etcd/records.ts
//   01 70 46             the API version and the kind of keys, as JSON; see cluster-facts.ts
//   01 70 47             which program manages GC, as JSON; see gc/collector-records.ts
//   01 70 48             the history of the cluster's charts, compressed; see activity/activity.ts
//   01 70 49 slot        a column of the heat map; see activity/heat-columns.ts
//   01 70 4a             the running time and the leaps by which GC measures ages, as JSON
//   01 70 4c store id    metapb.Store with only the ID and the labels that were set through the API
//   01 70 4d             the mutes of health findings, as a JSON list
//   01 70 4e             how far TTLs are behind the cluster's time, as JSON; see ttl-clock.ts
//   01 70 4f             the last reading of that time, as JSON
//   01 70 53             the scheduling settings, as JSON; see settings/settings.ts
//   01 70 52             how often PD has been rebuilt from the stores
//   01 70 54 store id    metapb.Store with only the ID: its tombstone is no longer listed
//   01 70 55             empty: a rebuild is unfinished, so the regions are incomplete
//   01 70 62 barrier id  timestamp, then expiry in Unix milliseconds (all ones: never)
//   01 70 63             cluster ID, created once
//   01 70 64 store id    the highest disk generation that the store has reported
//   01 70 65 store id    metapb.Store with only the ID: its leaders are evicted
//   01 70 66 name        empty: the feature is enabled
//   01 70 69             ID bound: no ID at or above it was ever allocated
//   01 70 6b keyspace id keyspacepb.KeyspaceMeta
//   01 70 6c rule id     a region label rule and when it was set, as JSON
//   01 70 6d member id   pdpb.Member, in a replicated PD
//   01 70 70             the placement rules, as a JSON list
//   01 70 71             the settings of the placement rule groups, as a JSON list
//   01 70 72 region id   metapb.Region; together the regions cover all keys
//   01 70 73 store id    metapb.Store
//   01 70 74             TSO bound: no timestamp at or above it was ever allocated
//   01 70 75             txn safe point: no transaction reads below it
//   01 70 76             GC safe point: versions visible only below it may be deleted
//   01 70 78             the external timestamp

import { IoError } from "@sampan/env";
import type { Engine, EngineSnapshot, WriteBatch } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { Draft, Message } from "../proto/codec.ts";

const numberBytes = 8;

export const barrierClockKey = localKey(0x42);
export const clockHistoryKey = localKey(0x43);
export const etcdPrefix = localKey(0x45);
export const factsKey = localKey(0x46);
export const gcOwnerKey = localKey(0x47);
export const historyKey = localKey(0x48);
export const heatPrefix = localKey(0x49);
export const gcProgressKey = localKey(0x4a);
export const storeLabelsPrefix = localKey(0x4c);
export const mutesKey = localKey(0x4d);
export const ttlOffsetKey = localKey(0x4e);
export const ttlReadingKey = localKey(0x4f);
export const settingsKey = localKey(0x53);
export const rebuildsKey = localKey(0x52);
export const unlistedPrefix = localKey(0x54);
export const unfinishedRebuildKey = localKey(0x55);
export const barrierPrefix = localKey(0x62);
export const clusterIdKey = localKey(0x63);
export const generationPrefix = localKey(0x64);
export const evictionPrefix = localKey(0x65);
export const featurePrefix = localKey(0x66);
export const idBoundKey = localKey(0x69);
export const keyspacePrefix = localKey(0x6b);
export const labelRulePrefix = localKey(0x6c);
export const memberPrefix = localKey(0x6d);
export const placementRulesKey = localKey(0x70);
export const ruleGroupsKey = localKey(0x71);
export const regionPrefix = localKey(0x72);
export const storePrefix = localKey(0x73);
export const timeBoundKey = localKey(0x74);
export const txnSafePointKey = localKey(0x75);
export const gcSafePointKey = localKey(0x76);
export const externalTimestampKey = localKey(0x78);

/** The key range of all PD records. */
export const recordBounds = { lower: Buffer.of(0x01, 0x70), upper: Buffer.of(0x01, 0x71) };

function localKey(kind: number): Buffer {
  return Buffer.of(0x01, 0x70, kind);
}

/** Returns null if the key was never written. Fails with `corrupt` on a malformed record. */
export async function readNumber(engine: Engine, key: Uint8Array): Promise<bigint | null> {
  const record = await engine.get("raft", key, null);
  if (record === null) return null;
  if (record.length !== numberBytes) throw corrupt(key, "expected 8 bytes");
  return record.readBigUInt64BE();
}

/** Resolves when the write is synced. */
export async function writeNumber(engine: Engine, key: Uint8Array, value: bigint): Promise<void> {
  const batch = createWriteBatch();
  putNumber(batch, key, value);
  await engine.write(batch, { sync: true });
}

export function putNumber(batch: WriteBatch, key: Uint8Array, value: bigint): void {
  batch.put("raft", key, encodeNumber(value));
}

export interface StoredRecord {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Returns all records with the prefix, in key order. */
export async function readRecords(
  engine: Engine,
  prefix: Buffer,
  snapshot: EngineSnapshot | null = null,
): Promise<readonly StoredRecord[]> {
  const upper = Buffer.from(prefix);
  upper.writeUInt8(upper.readUInt8(upper.length - 1) + 1, upper.length - 1);
  const options = { lower: prefix, upper, reverse: false, snapshot };
  const iterator = engine.iterate("raft", options);
  const records: StoredRecord[] = [];
  try {
    while (await iterator.next()) {
      records.push({ key: Buffer.from(iterator.key), value: Buffer.from(iterator.value) });
    }
  } finally {
    iterator.close();
  }
  return records;
}

/** Decodes all records with the prefix. Fails with `corrupt` on a malformed record. */
export async function readMessages<Value>(
  engine: Engine,
  prefix: Buffer,
  message: Message<Value>,
): Promise<readonly Value[]> {
  return (await readRecords(engine, prefix)).map(({ key, value }) => {
    const decoded = message.decode(value);
    if (!decoded.ok) throw corrupt(key, decoded.error.text);
    return decoded.value;
  });
}

export interface MessageChanges<Value> {
  readonly put: readonly (Draft<Value> & { readonly id: bigint })[];
  readonly deleted: readonly bigint[];
}

/** Writes the changes atomically. Resolves when they are synced. */
export async function writeMessages<Value>(
  engine: Engine,
  prefix: Buffer,
  message: Message<Value>,
  changes: MessageChanges<Value>,
): Promise<void> {
  const batch = createWriteBatch();
  for (const id of changes.deleted) batch.delete("raft", recordKey(prefix, id));
  for (const value of changes.put) {
    batch.put("raft", recordKey(prefix, value.id), message.encode(value));
  }
  if (batch.count > 0) await engine.write(batch, { sync: true });
}

export function recordKey(prefix: Buffer, id: bigint): Buffer {
  return Buffer.concat([prefix, encodeNumber(id)]);
}

function encodeNumber(value: bigint): Buffer {
  const bytes = Buffer.alloc(numberBytes);
  bytes.writeBigUInt64BE(value);
  return bytes;
}

export function corrupt(key: Uint8Array, what: string): IoError {
  return new IoError(
    "corrupt",
    `PD record ${Buffer.from(key).toString("hex")} is corrupt: ${what}`,
  );
}

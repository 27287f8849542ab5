// The records of the etcd API, under `etcdPrefix`. All numbers are big-endian. Keys:
//
//   63                        the compacted revision
//   6c lease id               etcdserverpb.LeaseGrantRequest
//   76 revision, index (u32)  mvccpb.KeyValue; version 0 is a delete

import type { Engine, WriteBatch } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";
import { KeyValue, LeaseGrantRequest } from "../../proto/etcdserverpb.ts";
import {
  corrupt,
  etcdPrefix,
  putNumber,
  readMessages,
  readNumber,
  readRecords,
  recordKey,
} from "../records.ts";
import { type Change, EtcdState, type Version, versionOf } from "./state.ts";

const compactedKey = Buffer.concat([etcdPrefix, Buffer.of(0x63)]);
const leasePrefix = Buffer.concat([etcdPrefix, Buffer.of(0x6c)]);
const versionPrefix = Buffer.concat([etcdPrefix, Buffer.of(0x76)]);
const indexBytes = 4;

/** Fails with `corrupt` on a malformed record. */
export async function readState(engine: Engine): Promise<EtcdState> {
  const versions = (await readRecords(engine, versionPrefix)).map(({ key, value }) => {
    const decoded = KeyValue.decode(value);
    if (!decoded.ok) throw corrupt(key, decoded.error.text);
    return versionOf(decoded.value, key.readUInt32BE(key.length - indexBytes));
  });
  const grants = await readMessages(engine, leasePrefix, LeaseGrantRequest);
  const leases = grants.map(({ id, ttl }) => ({ id, ttlSeconds: Number(ttl) }));
  return new EtcdState({ versions, leases, compacted: await readNumber(engine, compactedKey) });
}

/** Writes the change atomically, and resolves when it is synced. It may be repeated. */
export async function writeChange(engine: Engine, change: Change): Promise<void> {
  const batch = createWriteBatch();
  putChange(batch, change);
  await engine.write(batch, { sync: true });
}

export function putChange(batch: WriteBatch, change: Change): void {
  const { versions = [], granted, revoked, compaction } = change;
  for (const version of versions) batch.put("raft", keyOf(version), KeyValue.encode(version.kv));
  if (granted !== undefined) {
    const { id, ttlSeconds } = granted;
    batch.put("raft", leaseKey(id), LeaseGrantRequest.encode({ id, ttl: BigInt(ttlSeconds) }));
  }
  if (revoked !== undefined) batch.delete("raft", leaseKey(revoked));
  if (compaction !== undefined) {
    putNumber(batch, compactedKey, compaction.revision);
    for (const version of compaction.dropped) batch.delete("raft", keyOf(version));
  }
}

function keyOf({ index, kv }: Version): Buffer {
  const suffix = Buffer.alloc(indexBytes);
  suffix.writeUInt32BE(index);
  return Buffer.concat([recordKey(versionPrefix, kv.modRevision), suffix]);
}

function leaseKey(id: bigint): Buffer {
  return recordKey(leasePrefix, BigInt.asUintN(64, id));
}

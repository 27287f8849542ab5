// What a store keeps on disk for a rebuild of PD, in the raft column family of its data engine:
//
//   01 52   the copy of PD's data, as sampan.PdCopy
//   01 53   PD's time (u64) when it last confirmed that copy

import {
  decodeDataKey,
  decodeLock,
  decodeVersionKey,
  encodeTimestamp,
  latest,
  readTimestamp,
  regionRange,
  type Timestamp,
} from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import { dataFamilies } from "../multiraft/state-machine.ts";
import { keyspacesMax } from "../pd/keyspaces.ts";
import type { StoreState } from "../store/replicas/forced-recovery.ts";
import { readCommitBound, readLeft, readRegions, readStoreRecord } from "../store/store-records.ts";

export interface StoredCopy {
  /** Empty if the store has none. */
  readonly copy: Uint8Array;
  readonly copiedAt: Timestamp;
}

const copyKey = Buffer.of(0x01, 0x52);
const copiedAtKey = Buffer.of(0x01, 0x53);
/** PD never issues a timestamp from here on, although a client may commit at one. */
const timestampLimit = 2n ** 60n;

export async function readStoredCopy(engine: Engine): Promise<StoredCopy> {
  const copy = (await engine.get("raft", copyKey, null)) ?? Buffer.alloc(0);
  const time = await engine.get("raft", copiedAtKey, null);
  return { copy, copiedAt: time === null ? 0n : readTimestamp(time, 0) };
}

/** With an empty copy, only the time is written. */
export async function writeStoredCopy(engine: Engine, { copiedAt, copy }: StoredCopy) {
  const batch = createWriteBatch();
  if (copy.length > 0) batch.put("raft", copyKey, copy);
  batch.put("raft", copiedAtKey, encodeTimestamp(copiedAt));
  await engine.write(batch, { sync: true });
}

/** Reads the regions without their logs, which a rebuild does not need. */
export async function readStoreState(engine: Engine): Promise<StoreState> {
  const replicas = (await readRegions(engine)).map((region) => {
    const log = { lastTerm: 0, lastIndex: 0, hasUnapplied: false };
    return { region, isFrozen: region.mergingInto !== undefined, isPinned: false, ...log };
  });
  return { replicas, tombstones: await readLeft(engine) };
}

/** Returns the keyspaces that have keys here. A key of API V2 starts with `r` or `x`, and that ID. */
export async function readKeyspaceIds(engine: Engine): Promise<readonly number[]> {
  if ((await readStoreRecord(engine))?.apiVersion !== "v2") return [];
  const ids = new Set<number>();
  for (const family of dataFamilies) {
    for (const mode of Buffer.from("rx")) {
      for (let id = 0; id < 2 ** 24 && ids.size < keyspacesMax; id++) {
        const startKey = Buffer.of(mode, id >> 16, id >> 8, id);
        const range = regionRange({ startKey, endKey: Buffer.of(mode + 1) });
        const rows = engine.iterate(family, { ...range, reverse: false, snapshot: null });
        try {
          if (!(await rows.next())) break;
          id = rows.key.readUIntBE(range.lower.length - 3, 3);
          ids.add(id);
        } finally {
          rows.close();
        }
      }
    }
  }
  return [...ids];
}

/** Returns a timestamp at or after all of the store's locks and commits. */
export async function readNewestTimestamp(engine: Engine): Promise<Timestamp> {
  const ofLocks = await newestIn(engine, "lock", (key, value) => {
    if (!decodeDataKey(key).ok) return [];
    const lock = decodeLock(value);
    return lock.ok ? [lock.value.startTs, lock.value.forUpdateTs, lock.value.minCommitTs] : [];
  });
  const bound = await readCommitBound(engine);
  // The last bytes of a raw key in the write CF raise the bound as if they were a timestamp.
  const record = await readStoreRecord(engine);
  const hasRawKeys = record?.mode === "raw" || record?.strays === "some";
  if (bound < timestampLimit && !hasRawKeys) return latest(ofLocks, bound);
  // The store has no useful bound, so every version is read.
  const ofCommits = await newestIn(engine, "write", (key) => {
    const version = decodeVersionKey(key);
    return version.ok ? [version.value.timestamp] : [];
  });
  return latest(ofLocks, ofCommits);
}

async function newestIn(
  engine: Engine,
  family: "lock" | "write",
  timestampsOf: (key: Buffer, value: Buffer) => readonly Timestamp[],
): Promise<Timestamp> {
  const all = regionRange({ startKey: Buffer.alloc(0), endKey: null });
  const rows = engine.iterate(family, { ...all, reverse: false, snapshot: null });
  let newest: Timestamp = 0n;
  try {
    while (await rows.next()) {
      for (const timestamp of timestampsOf(rows.key, rows.value)) {
        if (timestamp > newest && timestamp < timestampLimit) newest = timestamp;
      }
    }
  } finally {
    rows.close();
  }
  return newest;
}

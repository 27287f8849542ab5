// The MvccGetByKey call, which returns a key's lock, write records and long values for debugging.

import {
  dataKey,
  decodeVersionKey,
  decodeWrite,
  type Key,
  type Lock,
  type Timestamp,
  timestampMax,
  versionRange,
  type Write,
} from "../../core/index.ts";
import type { EngineIterator, Family } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import {
  type MvccGetByKeyRequest,
  type MvccGetByKeyResponse,
  type MvccInfo,
  type MvccLock,
  type MvccWrite,
  Op,
} from "../../proto/kvrpcpb.ts";
import { lockTypes } from "./key-errors.ts";
import { malformed } from "./read-view.ts";
import { readLock } from "./record-reader.ts";
import { walkRows } from "./row-walk.ts";
import type { TxnScheduler } from "./txn-scheduler.ts";

/** Limit per response. Versions are returned newest first, and older ones are omitted. */
const versionsMax = 10_000;

const writeTypes = { put: Op.put, delete: Op.del, lock: Op.lock, rollback: Op.rollback } as const;

export async function mvccGetByKey(
  scheduler: TxnScheduler,
  { context, key }: MvccGetByKeyRequest,
): Promise<Draft<MvccGetByKeyResponse>> {
  const regionError = scheduler.regions.check(context, "transactional", [key]);
  return regionError === null ? { info: await infoOf(scheduler, key) } : { regionError };
}

async function infoOf({ engine, env }: TxnScheduler, key: Key): Promise<Draft<MvccInfo>> {
  const snapshot = engine.snapshot();
  const versions = async <Row>(
    family: Family,
    read: (timestamp: Timestamp, value: Buffer) => Row,
  ): Promise<Row[]> => {
    const rows: Row[] = [];
    const range = { ...versionRange(key, timestampMax), family, reverse: false, snapshot };
    await walkRows({ engine, clock: env.clock }, range, (row: EngineIterator) => {
      const version = decodeVersionKey(row.key);
      if (!version.ok) throw malformed(row.key);
      rows.push(read(version.value.timestamp, Buffer.from(row.value)));
      return rows.length < versionsMax;
    });
    return rows;
  };
  try {
    const lock = readLock(await engine.get("lock", dataKey(key), snapshot));
    return {
      lock: lock === null ? null : shownLock(lock),
      writes: await versions("write", (commitTs, value) => {
        const write = decodeWrite(value);
        if (!write.ok) throw malformed(dataKey(key));
        return shownWrite(commitTs, write.value);
      }),
      values: await versions("default", (startTs, value) => ({ startTs, value })),
    };
  } finally {
    snapshot.release();
  }
}

function shownWrite(commitTs: Timestamp, write: Write): Draft<MvccWrite> {
  return {
    type: writeTypes[write.type],
    startTs: write.startTs,
    commitTs,
    shortValue: write.shortValue ?? Buffer.alloc(0),
    hasOverlappedRollback: write.overlappedRollback,
    hasGcFence: write.gcFence !== null,
    gcFence: write.gcFence ?? 0n,
  };
}

function shownLock(lock: Lock): Draft<MvccLock> {
  return {
    type: lockTypes[lock.type],
    startTs: lock.startTs,
    primary: lock.primary,
    shortValue: lock.shortValue ?? Buffer.alloc(0),
    ttl: lock.ttlMs,
    forUpdateTs: lock.forUpdateTs,
    txnSize: lock.transactionSize,
    useAsyncCommit: lock.secondaries !== null,
    secondaries: lock.secondaries ?? [],
  };
}

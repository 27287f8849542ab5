// The MvccGetByKey and MvccGetByStartTs calls, which return a key's lock, write records and long
// values for debugging.

import {
  dataKey,
  dataRange,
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
  type MvccGetByStartTsRequest,
  type MvccGetByStartTsResponse,
  type MvccInfo,
  type MvccLock,
  type MvccWrite,
  Op,
} from "../../proto/kvrpcpb.ts";
import { lockTypes } from "./key-errors.ts";
import { nextLocks } from "./lock-commands.ts";
import type { KeyLock } from "./read-times.ts";
import { readLock } from "./record-reader.ts";
import { walkRows } from "./row-walk.ts";
import { nameOf } from "./sorted-names.ts";
import { malformed } from "./stored-rows.ts";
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

/** Describes a key of the region that the transaction has locked or written, if there is one. */
export async function mvccGetByStartTs(
  scheduler: TxnScheduler,
  { context, startTs }: MvccGetByStartTsRequest,
): Promise<Draft<MvccGetByStartTsResponse>> {
  const region = scheduler.regions.range(context, "transactional", Buffer.alloc(0));
  if (!("start" in region)) return { regionError: region };
  const parts = { engine: scheduler.engine, clock: scheduler.env.clock };
  const range = { ...dataRange(region.start, region.end), reverse: false, snapshot: null };
  const isOne = ({ lock }: KeyLock) => lock.startTs === startTs;
  const found = (await nextLocks(scheduler, region, { limit: 1, isOne })).map(({ key }) => key);
  await walkRows(parts, { ...range, family: "write" }, (row) => {
    const version = decodeVersionKey(row.key);
    const write = decodeWrite(row.value);
    if (!version.ok || !write.ok) throw malformed(row.key);
    if (write.value.startTs === startTs) found.push(version.value.key);
    return found.length === 0;
  });
  const [key] = found;
  return key === undefined ? {} : { key, info: await infoOf(scheduler, key) };
}

async function infoOf(
  { engine, env, memoryLocks }: TxnScheduler,
  key: Key,
): Promise<Draft<MvccInfo>> {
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
    const name = dataKey(key);
    const lock =
      memoryLocks.get(nameOf(name)) ?? readLock(await engine.get("lock", name, snapshot));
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

// A record in the write CF: what happened to a key at a commit timestamp (TiKV's
// txn_types/write.rs). Its key is defined in data-key.ts. Its value is:
//
//   write   type (P D L R) | start_ts (varint) | field*
//   field   v | length (u8) | value        a put's value, at most 255 bytes; p: protected rollback
//           R                              overlapped rollback: a rollback has the same timestamp
//           F | timestamp (u64)            GC fence: the next commit as of that rollback, or 0
//           l | timestamp (u64) | varint   the last put or delete (last-change.ts)
//           S | varint                     the transaction's source
//           B | timestamp (u64)            Sampan's own: the safe point when BR restored the record
//
// Fields are written in this order. A reader stops at an unknown tag, because newer versions append
// their fields at the end.

import { assert } from "./assertion.ts";
import { ByteReader, ByteWriter, u64Bytes, varintBytesMax } from "./byte-codec.ts";
import {
  type LastChange,
  lastChangeUnknown,
  readLastChange,
  writeLastChange,
} from "./last-change.ts";
import { err, ok, type Result } from "./result.ts";
import type { Timestamp } from "./timestamp.ts";

/** Longer values are stored in the default CF. */
export const shortValueBytesMax = 255;

export type WriteType = "put" | "delete" | "lock" | "rollback";

export interface Write {
  readonly type: WriteType;
  readonly startTs: Timestamp;
  /** Null if there is no value, or if a put's value is long and stored in the default CF. */
  readonly shortValue: Uint8Array | null;
  readonly overlappedRollback: boolean;
  /**
   * Set when an overlapped rollback rewrote this record: the commit_ts of the next version at that
   * time, or 0 if there was none. If a read should see that version but finds this record instead,
   * GC had removed both and the rewrite resurrected this one.
   */
  readonly gcFence: Timestamp | null;
  readonly lastChange: LastChange;
  /** Zero if not set. */
  readonly source: bigint;
  /** Set if the record was restored at its original timestamp: the safe point at that time. */
  readonly restoredAbove?: Timestamp;
  /** Set on a restored deletion: an incremental backup that starts at or before this time needs it. */
  readonly keptUntil?: Timestamp;
}

export type WriteRecordError = "empty" | "unknown-type" | "cut-short" | "bad-last-change";

export const writeTypeBytes = { put: 0x50, delete: 0x44, lock: 0x4c, rollback: 0x52 } as const;
export const writeTags = {
  shortValue: 0x76,
  overlappedRollback: 0x52,
  gcFence: 0x46,
  lastChange: 0x6c,
  source: 0x53,
  restoredAbove: 0x42,
  keptUntil: 0x4b,
} as const;

const fixedBytesMax = 1 + varintBytesMax + 2 + 1 + 4 * (1 + u64Bytes) + 2 * varintBytesMax + 1;
const protectedValue = Buffer.from("p");

/** Creates a record whose only optional field is the value. */
export function newWrite(
  type: WriteType,
  startTs: Timestamp,
  shortValue: Uint8Array | null,
): Write {
  return {
    type,
    startTs,
    shortValue,
    overlappedRollback: false,
    gcFence: null,
    lastChange: lastChangeUnknown,
    source: 0n,
  };
}

/** A protected rollback is never collapsed by later rollbacks of the key. */
export function newRollback(startTs: Timestamp, isProtected: boolean): Write {
  return newWrite("rollback", startTs, isProtected ? protectedValue : null);
}

export function isProtectedRollback(write: Write): boolean {
  const value = write.shortValue;
  return write.type === "rollback" && value !== null && protectedValue.equals(value);
}

export function encodeWrite(write: Write): Buffer {
  const { shortValue, lastChange } = write;
  const valueBytes = shortValue?.length ?? 0;
  assert(valueBytes <= shortValueBytesMax, "write record: the short value is too long");
  const writer = new ByteWriter(fixedBytesMax + valueBytes);
  writer.u8(writeTypeBytes[write.type]);
  writer.varint(write.startTs);
  if (shortValue !== null) {
    writer.u8(writeTags.shortValue);
    writer.u8(valueBytes);
    writer.append(shortValue);
  }
  if (write.overlappedRollback) writer.u8(writeTags.overlappedRollback);
  if (write.gcFence !== null) {
    writer.u8(writeTags.gcFence);
    writer.u64(write.gcFence);
  }
  if (lastChange.type !== "unknown") {
    writer.u8(writeTags.lastChange);
    writeLastChange(writer, lastChange);
  }
  if (write.source !== 0n) {
    writer.u8(writeTags.source);
    writer.varint(write.source);
  }
  if (write.restoredAbove !== undefined) {
    writer.u8(writeTags.restoredAbove);
    writer.u64(write.restoredAbove);
  }
  if (write.keptUntil !== undefined) {
    writer.u8(writeTags.keptUntil);
    writer.u64(write.keptUntil);
  }
  return writer.finish();
}

export function decodeWrite(bytes: Uint8Array): Result<Write, WriteRecordError> {
  if (bytes.length === 0) return err("empty");
  const type = typeOf(bytes[0]);
  if (type === null) return err("unknown-type");
  const reader = new ByteReader(bytes);
  reader.u8();
  const write = readFields(reader, type, reader.varint());
  if (reader.failed) return err("cut-short");
  return write === null ? err("bad-last-change") : ok(write);
}

function typeOf(byte: number | undefined): WriteType | null {
  if (byte === writeTypeBytes.put) return "put";
  if (byte === writeTypeBytes.delete) return "delete";
  if (byte === writeTypeBytes.lock) return "lock";
  return byte === writeTypeBytes.rollback ? "rollback" : null;
}

function readFields(reader: ByteReader, type: WriteType, startTs: Timestamp): Write | null {
  let shortValue: Buffer | null = null;
  let overlappedRollback = false;
  let gcFence: Timestamp | null = null;
  let lastChange: LastChange | null = lastChangeUnknown;
  let source = 0n;
  let restoredAbove: Timestamp | null = null;
  let keptUntil: Timestamp | null = null;
  let known = true;
  while (known && !reader.atEnd) {
    const tag = reader.u8();
    if (tag === writeTags.shortValue) shortValue = reader.take(reader.u8());
    else if (tag === writeTags.overlappedRollback) overlappedRollback = true;
    else if (tag === writeTags.gcFence) gcFence = reader.u64();
    else if (tag === writeTags.lastChange) lastChange = readLastChange(reader);
    else if (tag === writeTags.source) source = reader.varint();
    else if (tag === writeTags.restoredAbove) restoredAbove = reader.u64();
    else if (tag === writeTags.keptUntil) keptUntil = reader.u64();
    else known = false;
    if (lastChange === null) return null;
  }
  const write = { type, startTs, shortValue, overlappedRollback, gcFence, lastChange, source };
  if (restoredAbove === null) return write;
  return keptUntil === null ? { ...write, restoredAbove } : { ...write, restoredAbove, keptUntil };
}

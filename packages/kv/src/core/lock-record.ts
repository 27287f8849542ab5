// A record in the lock CF: an uncommitted write to a key (TiKV's txn_types/lock.rs). Its key is the
// data key without a timestamp. Its value is:
//
//   lock    type (P D L S H) | primary (compact) | start_ts (varint) | ttl (varint) | field*
//   field   v | length (u8) | value         the value to be committed, at most 255 bytes
//           f | timestamp (u64)             for_update_ts: the transaction is pessimistic
//           t | u64                         the transaction's size, in keys
//           c | timestamp (u64)             min_commit_ts
//           a | varint | compact*           async commit, with the secondary keys
//           r | varint | timestamp (u64)*   other rollbacks that this commit could overwrite
//           l | timestamp (u64) | varint    the last put or delete (last-change.ts)
//           s | varint                      the transaction's source
//           F                               locked despite a newer commit
//           g | u64                         the generation of a pipelined transaction
//           h | varint | compact*           a shared lock's holders, each a lock record
//
// Fields are written in this order. A reader stops at an unknown tag, because newer versions append
// their fields at the end. Only the cluster writes locks; embedded commits are one-phase.

import { assert } from "./assertion.ts";
import {
  ByteReader,
  ByteWriter,
  compactLengthBytesMax,
  u64Bytes,
  varintBytesMax,
} from "./byte-codec.ts";
import {
  type LastChange,
  lastChangeUnknown,
  readLastChange,
  writeLastChange,
} from "./last-change.ts";
import { err, ok, type Result } from "./result.ts";
import type { Timestamp } from "./timestamp.ts";
import { shortValueBytesMax } from "./write-record.ts";

export type LockType = "put" | "delete" | "lock" | "pessimistic" | "shared";

export interface Lock {
  readonly type: LockType;
  /** The user key of the transaction's primary, whose record decides the transaction's status. */
  readonly primary: Uint8Array;
  readonly startTs: Timestamp;
  /** How long after its start the transaction is considered alive. */
  readonly ttlMs: bigint;
  /** Null if there is no value, or if it is long and stored in the default CF. */
  readonly shortValue: Uint8Array | null;
  /** Zero for an optimistic transaction. */
  readonly forUpdateTs: Timestamp;
  /** The number of keys in the transaction, or 0 if unknown. */
  readonly transactionSize: bigint;
  /** Zero if there is no lower bound. */
  readonly minCommitTs: Timestamp;
  /**
   * Null unless async commit is used. The primary lists the secondary keys; secondaries list none.
   */
  readonly secondaries: readonly Uint8Array[] | null;
  readonly rollbackTs: readonly Timestamp[];
  readonly lastChange: LastChange;
  /** Zero if not set. */
  readonly source: bigint;
  readonly lockedWithConflict: boolean;
  /** Zero unless the transaction is pipelined. */
  readonly generation: bigint;
  /** The encoded locks of a shared lock's holders. Null for the other types. */
  readonly holders: readonly Uint8Array[] | null;
}

export type LockRecordError = "empty" | "unknown-type" | "cut-short" | "bad-last-change";

const typeBytes = { put: 0x50, delete: 0x44, lock: 0x4c, pessimistic: 0x53, shared: 0x48 } as const;
const lockTypes: readonly LockType[] = ["put", "delete", "lock", "pessimistic", "shared"];
const tags = {
  shortValue: 0x76,
  forUpdateTs: 0x66,
  transactionSize: 0x74,
  minCommitTs: 0x63,
  secondaries: 0x61,
  rollbackTs: 0x72,
  lastChange: 0x6c,
  source: 0x73,
  lockedWithConflict: 0x46,
  generation: 0x67,
  holders: 0x68,
} as const;

/** The type byte, plus every tag with its fixed or varint field at maximum length. */
const fixedBytesMax = 1 + 11 + 5 * u64Bytes + 8 * varintBytesMax + 1;

type OptionalField =
  | "forUpdateTs"
  | "lastChange"
  | "lockedWithConflict"
  | "minCommitTs"
  | "secondaries"
  | "shortValue"
  | "transactionSize";

export type NewLock = Pick<Lock, "type" | "primary" | "startTs" | "ttlMs"> &
  Partial<Pick<Lock, OptionalField>>;

const noRollbacks: readonly Timestamp[] = [];

/** Creates a lock with defaults for all other fields. */
export function newLock(given: NewLock): Lock {
  // The fields are listed one by one, because a spread takes twenty times as long here.
  return {
    type: given.type,
    primary: given.primary,
    startTs: given.startTs,
    ttlMs: given.ttlMs,
    shortValue: given.shortValue ?? null,
    forUpdateTs: given.forUpdateTs ?? 0n,
    transactionSize: given.transactionSize ?? 0n,
    minCommitTs: given.minCommitTs ?? 0n,
    secondaries: given.secondaries ?? null,
    rollbackTs: noRollbacks,
    lastChange: given.lastChange ?? lastChangeUnknown,
    source: 0n,
    lockedWithConflict: given.lockedWithConflict ?? false,
    generation: 0n,
    holders: null,
  };
}

export function isPessimistic(lock: Lock): boolean {
  return lock.forUpdateTs !== 0n;
}

export function encodeLock(lock: Lock): Buffer {
  const valueBytes = lock.shortValue?.length ?? 0;
  assert(valueBytes <= shortValueBytesMax, "lock record: the short value is too long");
  const writer = new ByteWriter(
    fixedBytesMax +
      compactBytesMax([lock.primary]) +
      valueBytes +
      compactBytesMax(lock.secondaries ?? []) +
      lock.rollbackTs.length * u64Bytes +
      compactBytesMax(lock.holders ?? []),
  );
  writer.u8(typeBytes[lock.type]);
  writer.compact(lock.primary);
  writer.varint(lock.startTs);
  writer.varint(lock.ttlMs);
  writeValueAndTimes(writer, lock);
  writeRest(writer, lock);
  return writer.finish();
}

function compactBytesMax(strings: readonly Uint8Array[]): number {
  return strings.reduce((sum, bytes) => sum + compactLengthBytesMax + bytes.length, 0);
}

function writeValueAndTimes(writer: ByteWriter, lock: Lock): void {
  if (lock.shortValue !== null) {
    writer.u8(tags.shortValue);
    writer.u8(lock.shortValue.length);
    writer.append(lock.shortValue);
  }
  writeU64(writer, tags.forUpdateTs, lock.forUpdateTs);
  writeU64(writer, tags.transactionSize, lock.transactionSize);
  writeU64(writer, tags.minCommitTs, lock.minCommitTs);
  if (lock.secondaries !== null) writeCompacts(writer, tags.secondaries, lock.secondaries);
  if (lock.rollbackTs.length > 0) {
    writer.u8(tags.rollbackTs);
    writer.varint(BigInt(lock.rollbackTs.length));
    for (const timestamp of lock.rollbackTs) writer.u64(timestamp);
  }
}

function writeRest(writer: ByteWriter, lock: Lock): void {
  if (lock.lastChange.type !== "unknown") {
    writer.u8(tags.lastChange);
    writeLastChange(writer, lock.lastChange);
  }
  if (lock.source !== 0n) {
    writer.u8(tags.source);
    writer.varint(lock.source);
  }
  if (lock.lockedWithConflict) writer.u8(tags.lockedWithConflict);
  writeU64(writer, tags.generation, lock.generation);
  if (lock.holders !== null) writeCompacts(writer, tags.holders, lock.holders);
}

function writeU64(writer: ByteWriter, tag: number, value: bigint): void {
  if (value === 0n) return;
  writer.u8(tag);
  writer.u64(value);
}

function writeCompacts(writer: ByteWriter, tag: number, strings: readonly Uint8Array[]): void {
  writer.u8(tag);
  writer.varint(BigInt(strings.length));
  for (const bytes of strings) writer.compact(bytes);
}

export function decodeLock(bytes: Uint8Array): Result<Lock, LockRecordError> {
  if (bytes.length === 0) return err("empty");
  const type = lockTypes.find((name) => typeBytes[name] === bytes[0]);
  if (type === undefined) return err("unknown-type");
  const reader = new ByteReader(bytes);
  reader.u8();
  const primary = reader.compact();
  const startTs = reader.varint();
  // The oldest record format ends before the TTL.
  const ttlMs = reader.atEnd ? 0n : reader.varint();
  const lock: Mutable<Lock> = newLock({ type, primary, startTs, ttlMs });
  while (!reader.atEnd) {
    const outcome = readField(reader, lock);
    if (outcome === "unknown") break;
    if (outcome === "bad-last-change" && !reader.failed) return err(outcome);
  }
  return reader.failed ? err("cut-short") : ok(lock);
}

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

function readField(
  reader: ByteReader,
  lock: Mutable<Lock>,
): "read" | "unknown" | "bad-last-change" {
  switch (reader.u8()) {
    case tags.shortValue:
      lock.shortValue = reader.take(reader.u8());
      return "read";
    case tags.forUpdateTs:
      lock.forUpdateTs = reader.u64();
      return "read";
    case tags.transactionSize:
      lock.transactionSize = reader.u64();
      return "read";
    case tags.minCommitTs:
      lock.minCommitTs = reader.u64();
      return "read";
    case tags.secondaries:
      lock.secondaries = readCompacts(reader);
      return "read";
    case tags.rollbackTs:
      lock.rollbackTs = Array.from({ length: reader.count(u64Bytes) }, () => reader.u64());
      return "read";
    case tags.lastChange: {
      const change = readLastChange(reader);
      if (change === null) return "bad-last-change";
      lock.lastChange = change;
      return "read";
    }
    case tags.source:
      lock.source = reader.varint();
      return "read";
    case tags.lockedWithConflict:
      lock.lockedWithConflict = true;
      return "read";
    case tags.generation:
      lock.generation = reader.u64();
      return "read";
    case tags.holders:
      lock.holders = readCompacts(reader);
      return "read";
    default:
      return "unknown";
  }
}

function readCompacts(reader: ByteReader): Buffer[] {
  return Array.from({ length: reader.count(1) }, () => reader.compact());
}

// Parses a write record in place, for code that runs once per row. One object is reused, no bytes
// are copied, and timestamps stay as bytes or 32-bit halves. write-record.ts defines the format.
// hot path

import { u64Bytes } from "./byte-codec.ts";
import type { Timestamp } from "./timestamp.ts";
import { fromHalves, timestampBytes } from "./timestamp.ts";
import { writeTags, writeTypeBytes } from "./write-record.ts";

/** How many rows of one key are stepped over before a seek is cheaper. */
export const rowsPassedMax = 8;

/** What a record means to a read at or after its commit_ts. */
export type Visibility =
  /** The record has the value. */
  | "value"
  /** The key has no value. */
  | "none"
  /** The record does not change the value, so read the next older one. */
  | "older";

export class WriteRow {
  /** One of `writeTypeBytes`. */
  type = 0;
  /** The offset of the short value in the record, or -1 if there is none. */
  valueStart = -1;
  valueEnd = -1;
  #startHigh = 0;
  #startLow = 0;
  #fenceAt = -1;
  #lastChangeAt = -1;
  #restoredAt = -1;

  get startTs(): Timestamp {
    return fromHalves(this.#startHigh, this.#startLow);
  }

  /** Returns false if the record is malformed. The fields are then undefined. */
  read(bytes: Buffer): boolean {
    this.valueStart = -1;
    this.#fenceAt = -1;
    this.#lastChangeAt = -1;
    this.#restoredAt = -1;
    this.type = bytes[0] ?? 0;
    const at = this.#readStart(bytes);
    return at > 0 && isType(this.type) && this.#readFields(bytes, at);
  }

  /** `bytes` is the record passed to `read`, and `readTs` is eight big-endian bytes. */
  visibility(bytes: Buffer, readTs: Buffer): Visibility {
    if (this.#fenceAt >= 0 && isFenced(bytes, this.#fenceAt, readTs)) return "none";
    if (this.type === writeTypeBytes.put) return "value";
    return this.type === writeTypeBytes.delete || this.#isFirst(bytes) ? "none" : "older";
  }

  /**
   * After `older`, returns the key that an iterator at `version` should seek to, following the
   * last-change hint. Returns null if stepping to the next row is cheaper.
   */
  lastChangeKey(bytes: Buffer, version: Buffer): Buffer | null {
    const at = this.#lastChangeAt;
    // A varint's first byte exceeds this limit exactly if its value does.
    if (at < 0 || (bytes[at + u64Bytes] ?? 0) <= rowsPassedMax) return null;
    const key = Buffer.from(version);
    const end = version.length - timestampBytes;
    for (let index = 0; index < timestampBytes; index++) {
      key[end + index] = ~(bytes[at + index] ?? 0);
    }
    return key.compare(version) > 0 ? key : null;
  }

  /** See `Write.restoredAbove`. A restored record has neither a hint nor a source before this field. */
  restoredAbove(bytes: Buffer): Timestamp | null {
    return this.#restoredAt < 0 ? null : bytes.readBigUInt64BE(this.#restoredAt);
  }

  /** See `Write.keptUntil`, which follows `restoredAbove`. */
  keptUntil(bytes: Buffer): Timestamp | null {
    const at = this.#restoredAt + u64Bytes;
    if (this.#restoredAt < 0 || bytes.length <= at + u64Bytes) return null;
    return bytes[at] === writeTags.keptUntil ? bytes.readBigUInt64BE(at + 1) : null;
  }

  /** Returns true if the hint shows that the key had no value before this record. */
  #isFirst(bytes: Buffer): boolean {
    const at = this.#lastChangeAt;
    return at >= 0 && isZero(bytes, at) && bytes[at + u64Bytes] !== 0;
  }

  /** Writes the inverted start_ts, which is the suffix of a key in the default CF. */
  writeInvertedStart(target: Buffer, offset: number): void {
    target.writeUInt32BE(~this.#startHigh >>> 0, offset);
    target.writeUInt32BE(~this.#startLow >>> 0, offset + 4);
  }

  /** Parses start_ts. Returns the offset after it, or 0 if it is malformed. */
  #readStart(bytes: Buffer): number {
    let low = 0;
    let high = 0;
    let scale = 8;
    for (let index = 0; index < 10; index++) {
      const byte = bytes[index + 1] ?? 0x80;
      const bits = byte & 0x7f;
      if (index < 4) low |= bits << (7 * index);
      else if (index === 4) {
        low |= bits << 28;
        high = bits >>> 4;
      } else {
        // Multiply instead of using `**`, which would cost a call for every row.
        high += bits * scale;
        scale *= 128;
      }
      if (byte < 0x80) {
        this.#startLow = low >>> 0;
        this.#startHigh = high;
        return high > 0xffff_ffff ? 0 : index + 2;
      }
    }
    return 0;
  }

  #readFields(bytes: Buffer, from: number): boolean {
    let at = from;
    while (at < bytes.length) {
      switch (bytes[at]) {
        case writeTags.shortValue:
          this.valueStart = at + 2;
          this.valueEnd = at + 2 + (bytes[at + 1] ?? bytes.length);
          at = this.valueEnd;
          break;
        case writeTags.overlappedRollback:
          at += 1;
          break;
        case writeTags.gcFence:
          this.#fenceAt = at + 1;
          at += 1 + u64Bytes;
          break;
        case writeTags.lastChange:
          if (bytes.length > at + 1 + u64Bytes) this.#lastChangeAt = at + 1;
          return true;
        case writeTags.restoredAbove:
          if (bytes.length > at + u64Bytes) this.#restoredAt = at + 1;
          return true;
        // Readers need neither the later fields nor unknown ones.
        default:
          return true;
      }
    }
    return at === bytes.length;
  }
}

function isType(byte: number): boolean {
  return (
    byte === writeTypeBytes.put ||
    byte === writeTypeBytes.delete ||
    byte === writeTypeBytes.lock ||
    byte === writeTypeBytes.rollback
  );
}

/**
 * The GC fence names the commit that followed this record. If a read should see that commit but
 * finds this record instead, the commit was a delete, and GC removed both before this record was
 * rewritten.
 */
function isFenced(bytes: Buffer, at: number, readTs: Buffer): boolean {
  if (isZero(bytes, at)) return false;
  return bytes.compare(readTs, 0, timestampBytes, at, at + timestampBytes) <= 0;
}

function isZero(bytes: Buffer, at: number): boolean {
  for (let index = 0; index < timestampBytes; index++) if (bytes[at + index] !== 0) return false;
  return true;
}

// Timestamps in the format of PD's timestamp oracle (TSO): 46 bits of physical milliseconds since
// the Unix epoch, then an 18-bit logical counter. They exceed 2^53, so APIs use bigint, while
// per-row code compares their eight bytes in place.

import { AssertionError } from "./assertion.ts";

export type Timestamp = bigint;

export const timestampMax: Timestamp = 0xffff_ffff_ffff_ffffn;
export const timestampBytes = 8;
/** The number of timestamps per millisecond. */
export const logicalCount = 2 ** 18;

const logicalBits = 18n;
const logicalMask = (1n << logicalBits) - 1n;
const physicalMsMax = 2 ** 46 - 1;
/** Converts between a timestamp and its halves without the BigInts that shifts would allocate. */
const halves = new DataView(new ArrayBuffer(timestampBytes));

/** Builds a timestamp from milliseconds since the Unix epoch and a logical counter. */
export function composeTimestamp(physicalMs: number, logical: number): Timestamp {
  // `assert` is avoided because it would build its message for every timestamp.
  if (!Number.isInteger(physicalMs) || physicalMs < 0 || physicalMs > physicalMsMax) {
    throw new AssertionError(`timestamp: ${physicalMs} ms is out of range`);
  }
  if (!Number.isInteger(logical) || logical < 0 || logical >= logicalCount) {
    throw new AssertionError(`timestamp: logical ${logical} is out of range`);
  }
  return (BigInt(physicalMs) << logicalBits) | BigInt(logical);
}

/** Returns milliseconds since the Unix epoch. */
export function physicalMs(timestamp: Timestamp): number {
  return Number(timestamp >> logicalBits);
}

export function logicalOf(timestamp: Timestamp): number {
  return Number(timestamp & logicalMask);
}

export function latest(first: Timestamp, ...others: readonly Timestamp[]): Timestamp {
  let found = first;
  for (const other of others) if (other > found) found = other;
  return found;
}

export function earliest(first: Timestamp, second: Timestamp): Timestamp {
  if (second < first) return second;
  return first;
}

/** Encodes as eight big-endian bytes, which sort like the timestamps. */
export function encodeTimestamp(timestamp: Timestamp): Buffer {
  const bytes = Buffer.allocUnsafe(timestampBytes);
  writeTimestamp(bytes, 0, timestamp);
  return bytes;
}

/** Encodes as eight bytes that sort in reverse, so that a key's newest version comes first. */
export function encodeInvertedTimestamp(timestamp: Timestamp): Buffer {
  const bytes = Buffer.allocUnsafe(timestampBytes);
  writeInvertedTimestamp(bytes, 0, timestamp);
  return bytes;
}

export function writeTimestamp(bytes: Buffer, offset: number, timestamp: Timestamp): void {
  bytes.writeUInt32BE(highHalf(timestamp), offset);
  bytes.writeUInt32BE(lowHalf(timestamp), offset + 4);
}

export function writeInvertedTimestamp(bytes: Buffer, offset: number, timestamp: Timestamp): void {
  bytes.writeUInt32BE(~highHalf(timestamp) >>> 0, offset);
  bytes.writeUInt32BE(~lowHalf(timestamp) >>> 0, offset + 4);
}

/** The caller must ensure that eight bytes are available. */
export function readTimestamp(bytes: Buffer, offset: number): Timestamp {
  return fromHalves(bytes.readUInt32BE(offset), bytes.readUInt32BE(offset + 4));
}

/** The caller must ensure that eight bytes are available. */
export function readInvertedTimestamp(bytes: Buffer, offset: number): Timestamp {
  return fromHalves(~bytes.readUInt32BE(offset) >>> 0, ~bytes.readUInt32BE(offset + 4) >>> 0);
}

/** The upper 32 bits, unsigned. */
export function highHalf(timestamp: Timestamp): number {
  halves.setBigUint64(0, timestamp);
  return halves.getUint32(0);
}

/** The lower 32 bits, unsigned. */
export function lowHalf(timestamp: Timestamp): number {
  halves.setBigUint64(0, timestamp);
  return halves.getUint32(4);
}

export function fromHalves(high: number, low: number): Timestamp {
  halves.setUint32(0, high);
  halves.setUint32(4, low);
  return halves.getBigUint64(0);
}

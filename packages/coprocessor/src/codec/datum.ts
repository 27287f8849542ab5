// The parts of TiDB's datum encoding. A datum is a flag byte and a payload. The comparable forms sort
// bytewise as their values do, and are used in keys and literals; the compact forms are used in rows.

import { SqlError, unknownErrorCode } from "../context.ts";
import { type Bytes, type Int, toInt } from "../types/value.ts";
import { noBytes, type Pairs } from "./pairs.ts";

export const datumFlags = {
  null: 0,
  bytes: 1,
  compactBytes: 2,
  int: 3,
  uint: 4,
  float: 5,
  decimal: 6,
  duration: 7,
  varint: 8,
  uvarint: 9,
  json: 10,
  vector: 20,
} as const;

export function undecodable(what: string): SqlError {
  return new SqlError(unknownErrorCode, `cannot decode ${what}`);
}

const two32 = 2 ** 32;
/** An integer whose upper 32 bits are smaller than this in magnitude is a safe one. */
const safeHigh = 2 ** 21 - 1;
/** The comparable form of a string has groups of this many bytes, each followed by a marker. */
export const groupBytes = 8;

/** Returns `high * 2 ** 32 + low`, where `low` is unsigned. */
export function intOfHalves(high: number, low: number): Int {
  if (high < safeHigh && high > -safeHigh) return high === 0 ? low : high * two32 + low;
  return toInt((BigInt(high) << 32n) + BigInt(low));
}

const floatBits = new DataView(new ArrayBuffer(8));

export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Reads payloads from a part of a buffer. Reading past its end throws `SqlError`. */
export class DatumReader {
  buffer: Buffer;
  offset = 0;
  end: number;

  constructor(bytes: Uint8Array = noBytes) {
    this.buffer = asBuffer(bytes);
    this.end = bytes.length;
  }

  reset(buffer: Buffer, offset: number, end: number): this {
    this.buffer = buffer;
    this.offset = offset;
    this.end = end;
    return this;
  }

  /** Moves past some bytes, and returns the offset of the first. */
  skip(length: number): number {
    const start = this.offset;
    if (!(length >= 0 && length <= this.end - start))
      throw undecodable("a value: it ends too early");
    this.offset = start + length;
    return start;
  }

  byte(): number {
    return this.buffer[this.skip(1)] as number;
  }

  /** Reads a comparable signed integer. */
  int(): Int {
    const at = this.skip(8);
    return intOfHalves(this.buffer.readInt32BE(at) ^ (1 << 31), this.buffer.readUInt32BE(at + 4));
  }

  /** Reads a comparable unsigned integer. */
  uint(): Int {
    const at = this.skip(8);
    return intOfHalves(this.buffer.readUInt32BE(at), this.buffer.readUInt32BE(at + 4));
  }

  /** Reads a comparable double: a positive one has its sign bit set, a negative one all bits flipped. */
  float(): number {
    const at = this.skip(8);
    const high = this.buffer.readInt32BE(at);
    const low = this.buffer.readInt32BE(at + 4);
    floatBits.setInt32(0, high < 0 ? high & 0x7fffffff : ~high);
    floatBits.setInt32(4, high < 0 ? low : ~low);
    return floatBits.getFloat64(0);
  }

  uvarint(): Int {
    let small = 0;
    for (let index = 0, factor = 1; index < 7; index += 1, factor *= 128) {
      const byte = this.byte();
      small += (byte & 0x7f) * factor;
      if (byte < 0x80) return small;
    }
    let large = BigInt(small);
    for (let shift = 49n; shift < 64n; shift += 7n) {
      const byte = this.byte();
      large |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80 && large >> 64n === 0n) return toInt(large);
    }
    throw undecodable("an integer: it has more than 64 bits");
  }

  varint(): Int {
    const zigzag = this.uvarint();
    if (typeof zigzag === "number") return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
    return toInt((zigzag >> 1n) ^ -(zigzag & 1n));
  }

  /** Reads a string with its length in front. */
  compactBytes(): Bytes {
    const start = this.skip(Number(this.varint()));
    return latin1Of(this.buffer, start, this.offset);
  }

  /** Reads a comparable string. */
  bytes(): Bytes {
    let text = "";
    for (;;) {
      const start = this.offset;
      const length = this.group();
      text += latin1Of(this.buffer, start, start + length);
      if (length < groupBytes) return text;
    }
  }

  /** Moves past one group of a comparable string, and returns how many of its bytes count. */
  group(): number {
    const padding = 0xff - (this.buffer[this.skip(groupBytes + 1) + groupBytes] as number);
    if (padding > groupBytes) throw undecodable("a string in a key: its padding is invalid");
    return groupBytes - padding;
  }
}

/** Up to this length, a loop is faster than a call into Node's native code. */
const shortBytes = 12;

export function latin1Of(buffer: Buffer, start: number, end: number): Bytes {
  if (end - start > shortBytes) return buffer.toString("latin1", start, end);
  let text = "";
  let at = start;
  for (; at + 4 <= end; at += 4) {
    text += String.fromCharCode(
      buffer[at] as number,
      buffer[at + 1] as number,
      buffer[at + 2] as number,
      buffer[at + 3] as number,
    );
  }
  for (; at < end; at += 1) text += String.fromCharCode(buffer[at] as number);
  return text;
}

/** Up to this length, a loop copies faster than a call that first creates a view. */
const loopedBytesMax = 192;

function viewOf({ buffer, byteOffset, length }: Buffer): DataView {
  return new DataView(buffer, byteOffset, length);
}

/** Writes payloads to a buffer that grows. */
export class DatumWriter {
  buffer: Buffer = Buffer.allocUnsafe(128);
  #view: DataView = viewOf(this.buffer);
  length = 0;

  /** Adds room for some bytes and returns the offset of the first. It may replace `buffer`. */
  reserve(length: number): number {
    const start = this.length;
    this.expect(length);
    this.length = start + length;
    return start;
  }

  /** Makes sure that this many more bytes fit in `buffer`. */
  expect(length: number): void {
    if (this.length + length > this.buffer.length) this.#grow(this.length + length);
  }

  #grow(bytesMin: number): void {
    const larger = Buffer.allocUnsafe(Math.max(bytesMin, this.buffer.length * 2));
    this.buffer.copy(larger, 0, 0, this.length);
    this.buffer = larger;
    this.#view = viewOf(larger);
  }

  /** Appends what was written to another writer, and empties this one. */
  moveTo(target: DatumWriter): void {
    const at = target.reserve(this.length);
    this.buffer.copy(target.buffer, at, 0, this.length);
    this.length = 0;
  }

  /** Returns a copy of what was written, and empties the writer. */
  take(): Buffer {
    const written = Buffer.from(this.buffer.subarray(0, this.length));
    this.length = 0;
    return written;
  }

  byte(value: number): void {
    const at = this.reserve(1);
    this.buffer[at] = value;
  }

  raw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.buffer.set(bytes, at);
  }

  /** Writes a part of the pairs' buffer. */
  copy({ bytes, view: source }: Pairs, start: number, end: number): void {
    let to = this.reserve(end - start);
    if (end - start > loopedBytesMax) {
      bytes.copy(this.buffer, to, start, end);
      return;
    }
    const target = this.#view;
    let from = start;
    for (; from + 4 <= end; from += 4, to += 4)
      target.setInt32(to, source.getInt32(from, true), true);
    for (; from < end; from += 1, to += 1) target.setUint8(to, source.getUint8(from));
  }

  latin1(text: Bytes): void {
    const at = this.reserve(text.length);
    const buffer = this.buffer;
    if (text.length > shortBytes * 2) buffer.write(text, at, "latin1");
    else
      for (let index = 0; index < text.length; index += 1)
        buffer[at + index] = text.charCodeAt(index);
  }

  /** Writes the low 64 bits of an integer, least significant first. */
  littleEndian(value: Int): void {
    const at = this.reserve(8);
    if (typeof value === "bigint") {
      this.buffer.writeBigUInt64LE(BigInt.asUintN(64, value), at);
      return;
    }
    this.#view.setInt32(at, value | 0, true);
    this.#view.setInt32(at + 4, Math.floor(value / two32), true);
  }

  /** Writes a comparable unsigned integer. */
  uint(value: Int): void {
    const at = this.reserve(8);
    if (typeof value === "bigint") {
      this.buffer.writeBigUInt64BE(BigInt.asUintN(64, value), at);
      return;
    }
    this.buffer.writeInt32BE(Math.floor(value / two32), at);
    this.buffer.writeInt32BE(value | 0, at + 4);
  }

  /** Writes a comparable signed integer. */
  int(value: Int): void {
    this.uint(value);
    this.buffer[this.length - 8] = (this.buffer[this.length - 8] as number) ^ 0x80;
  }

  /** Writes a comparable double. Unlike TiDB's encoder it keeps the sign of -0, which TiDB can decode. */
  float(value: number): void {
    const at = this.reserve(8);
    floatBits.setFloat64(0, value);
    const high = floatBits.getInt32(0);
    const low = floatBits.getInt32(4);
    this.buffer.writeInt32BE(high >= 0 ? high | (1 << 31) : ~high, at);
    this.buffer.writeInt32BE(high >= 0 ? low : ~low, at + 4);
  }

  uvarint(value: Int): void {
    let rest = value;
    while (typeof rest === "bigint") {
      this.byte(Number(rest & 0x7fn) | 0x80);
      rest = toInt(rest >> 7n);
    }
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.byte(rest | 0x80);
    this.byte(rest);
  }

  varint(value: Int): void {
    if (typeof value === "number" && Math.abs(value) < 2 ** 52) {
      this.uvarint(value < 0 ? -2 * value - 1 : 2 * value);
      return;
    }
    const large = BigInt.asIntN(64, BigInt(value));
    this.uvarint(toInt((large << 1n) ^ (large >> 63n)));
  }

  /** Writes a string with its length in front. */
  compactBytes(text: Bytes): void {
    this.varint(text.length);
    this.latin1(text);
  }

  /** Writes a comparable string. */
  bytes(text: Bytes): void {
    for (let start = 0; start <= text.length; start += groupBytes) {
      const group = text.slice(start, start + groupBytes);
      this.latin1(group.padEnd(groupBytes, "\0"));
      this.byte(0xff - (groupBytes - group.length));
    }
  }
}

// TiKV's encodings of the numbers and strings in lock and write records:
//
//   u64       8 bytes, big-endian
//   varint    unsigned LEB128, at most 10 bytes
//   compact   a length as zigzag varint (1 is 02), then the bytes
//
// After malformed bytes a reader stays failed and returns zeros, so check `failed` once, at the
// end.

import { assert } from "./assertion.ts";
import { fromHalves, highHalf, lowHalf, readTimestamp, writeTimestamp } from "./timestamp.ts";

export const varintBytesMax = 10;
export const u64Bytes = 8;
/** The longest length prefix of a compact string. Lengths stay far below 2^31. */
export const compactLengthBytesMax = 5;

const empty = Buffer.alloc(0);

export class ByteReader {
  readonly #bytes: Buffer;
  #offset = 0;
  #failed = false;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get failed(): boolean {
    return this.#failed;
  }

  get atEnd(): boolean {
    return this.#failed || this.#offset === this.#bytes.length;
  }

  u8(): number {
    const byte = this.#bytes[this.#offset];
    if (byte === undefined) {
      this.#failed = true;
      return 0;
    }
    this.#offset += 1;
    return byte;
  }

  u64(): bigint {
    if (this.#bytes.length - this.#offset < u64Bytes) {
      this.#failed = true;
      return 0n;
    }
    const value = readTimestamp(this.#bytes, this.#offset);
    this.#offset += u64Bytes;
    return value;
  }

  varint(): bigint {
    let low = 0;
    let high = 0;
    for (let index = 0; index < varintBytesMax; index++) {
      const byte = this.u8();
      const bits = byte & 0x7f;
      if (index < 4) low += bits * 2 ** (7 * index);
      else if (index === 4) {
        low += (bits & 0x0f) * 2 ** 28;
        high = bits >>> 4;
      } else high += bits * 2 ** (7 * index - 32);
      if (byte < 0x80) {
        if (high > 0xffff_ffff) this.#failed = true;
        return this.#failed ? 0n : fromHalves(high, low);
      }
    }
    this.#failed = true;
    return 0n;
  }

  /** Returns a copy of the next `count` bytes. */
  take(count: number): Buffer {
    if (count > this.#bytes.length - this.#offset) {
      this.#failed = true;
      return empty;
    }
    // These strings are short, so a loop is cheaper than a view and a native copy.
    const copy = Buffer.allocUnsafe(count);
    for (let at = 0; at < count; at++) copy[at] = this.#bytes[this.#offset + at] ?? 0;
    this.#offset += count;
    return copy;
  }

  compact(): Buffer {
    const zigzag = Number(this.varint());
    if (zigzag % 2 !== 0) {
      this.#failed = true;
      return empty;
    }
    return this.take(zigzag / 2);
  }

  /**
   * Reads a count of items of at least `bytesMin` each. Fails if the remaining bytes are too few.
   */
  count(bytesMin: number): number {
    const count = this.varint();
    if (count * BigInt(bytesMin) > BigInt(this.#bytes.length - this.#offset)) {
      this.#failed = true;
      return 0;
    }
    return Number(count);
  }
}

/** Writes into a buffer that the caller has sized for the worst case. */
export class ByteWriter {
  readonly #bytes: Buffer;
  #offset = 0;

  constructor(bytesMax: number) {
    this.#bytes = Buffer.allocUnsafe(bytesMax);
  }

  u8(value: number): void {
    this.#bytes[this.#offset++] = value;
  }

  u64(value: bigint): void {
    writeTimestamp(this.#bytes, this.#offset, value);
    this.#offset += u64Bytes;
  }

  varint(value: bigint): void {
    let low = lowHalf(value);
    let high = highHalf(value);
    while (high > 0 || low >= 0x80) {
      this.#bytes[this.#offset++] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    this.#bytes[this.#offset++] = low;
  }

  append(bytes: Uint8Array): void {
    this.#bytes.set(bytes, this.#offset);
    this.#offset += bytes.length;
  }

  compact(bytes: Uint8Array): void {
    this.varint(BigInt(2 * bytes.length));
    this.append(bytes);
  }

  finish(): Buffer {
    assert(this.#offset <= this.#bytes.length, "byte writer: the buffer is too small");
    return this.#bytes.subarray(0, this.#offset);
  }
}

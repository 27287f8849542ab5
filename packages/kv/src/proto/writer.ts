// hot path
// Writes protobuf primitives from the last byte to the first. A length precedes its message but is
// known only after the message is written, so writing backwards avoids measuring or moving data.

import { hasSpareSize, takeBuffer } from "./spare-buffers.ts";

const bytesFirst = 256;

/**
 * A message that outgrows this size is written in a reused buffer and copied out once. Doubling
 * would allocate up to four times its size, and large allocations trigger garbage collections.
 */
const ownBytesMax = 16 * 1024;
/** Holds the largest frame of batched responses. Its pages take memory only once they are used. */
const reusedBytes = 4 * 1024 * 1024;
/** Null before its first use and while a writer has it. */
let reused: Buffer | null = null;

/** A message in parts refers to values of this size, and copies shorter ones into buffers of this size. */
const partBytes = 64 * 1024;

/** Shared by all writers, because creating a DataView costs as much as writing a small message. */
const scratch = new DataView(new ArrayBuffer(8));

export class WireWriter {
  #bytes: Buffer = Buffer.allocUnsafe(bytesFirst);
  #start = bytesFirst;
  readonly #parts: Uint8Array[] | undefined;
  readonly #spent: Buffer[] | undefined;
  #partsBytes = 0;

  /**
   * With `parts`, a long value is not copied, nor is a message that outgrows the reused buffer. The parts
   * are added to that list, the last one first, and `finish` returns only the message's beginning.
   *
   * With `spent`, the message may be in spare buffers. They are added to that list, and the caller can
   * recycle them once it has sent the message.
   */
  constructor(parts?: Uint8Array[], spent?: Buffer[]) {
    this.#parts = parts;
    this.#spent = spent;
  }

  /** The number of bytes written so far. */
  get length(): number {
    return this.#partsBytes + this.#bytes.length - this.#start;
  }

  /** Returns the message, which the caller owns. The writer must not be used afterwards. */
  finish(): Buffer {
    const written = this.#bytes.subarray(this.#start);
    if (this.#bytes.length !== reusedBytes) return written;
    reused = this.#bytes;
    return Buffer.from(written);
  }

  /** Takes over spare buffers that hold only bytes of this message. */
  adopt(buffers: readonly Buffer[]): void {
    for (const buffer of buffers) this.#spent?.push(buffer);
  }

  /** Makes room at once for a long message, which would otherwise be copied at each doubling. */
  expect(bytes: number): void {
    this.#reserve(bytes);
  }

  varint32(value: number): void {
    this.#reserve(5);
    if (value >= 0 && value < 0x80) {
      this.#start -= 1;
      this.#bytes[this.#start] = value;
      return;
    }
    this.#varint(value >>> 0, 0);
  }

  /** Also accepts negative numbers, which are written in 64-bit two's complement. */
  varint64(value: bigint): void {
    this.#reserve(10);
    scratch.setBigUint64(0, value, true);
    this.#varint(scratch.getUint32(0, true), scratch.getUint32(4, true));
  }

  /** `value` must be a safe integer, and not negative. */
  varint53(value: number): void {
    this.#reserve(8);
    this.#varint(value >>> 0, Math.floor(value / 2 ** 32));
  }

  int32(value: number): void {
    this.#reserve(10);
    this.#varint(value >>> 0, value < 0 ? 0xffff_ffff : 0);
  }

  /** Not a protobuf type: it is the length in gRPC's prefix. */
  uint32BigEndian(value: number): void {
    this.#reserve(4);
    this.#start -= 4;
    this.#bytes.writeUInt32BE(value, this.#start);
  }

  double(value: number): void {
    this.#reserve(8);
    this.#start -= 8;
    this.#bytes.writeDoubleLE(value, this.#start);
  }

  bytes(value: Uint8Array): void {
    if (value.length >= partBytes && this.#parts !== undefined) {
      this.#endPart(bytesFirst);
      this.#handOver(value);
      return;
    }
    this.#reserve(value.length);
    this.#start -= value.length;
    this.#bytes.set(value, this.#start);
  }

  string(value: string): void {
    const length = Buffer.byteLength(value);
    this.#reserve(length);
    this.#start -= length;
    this.#bytes.write(value, this.#start, length);
  }

  #varint(lowHalf: number, highHalf: number): void {
    let low = lowHalf;
    let high = highHalf;
    let at = this.#start - varintBytes(low, high);
    this.#start = at;
    while (high > 0 || low >= 0x80) {
      this.#bytes[at++] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    this.#bytes[at] = low;
  }

  #goesInParts(count: number): boolean {
    return this.#parts !== undefined && this.length + count > reusedBytes;
  }

  #endPart(nextBytes: number): void {
    this.#handOver(this.finish());
    this.#bytes = Buffer.allocUnsafe(nextBytes);
    this.#start = nextBytes;
  }

  #handOver(part: Uint8Array): void {
    this.#partsBytes += part.length;
    if (part.length > 0) this.#parts?.push(part);
  }

  #reserve(count: number): void {
    if (this.#start >= count) return;
    if (this.#goesInParts(count)) this.#endPart(count + partBytes);
    else this.#grow(count);
  }

  #grow(count: number): void {
    const written = this.#bytes.length - this.#start;
    // Leave space for the lengths and tags that precede a long value.
    const bytes = Math.max(this.#bytes.length * 2, written + count + bytesFirst);
    const spent = hasSpareSize(bytes) ? this.#spent : undefined;
    const grown = spent === undefined ? allocate(bytes, written) : takeBuffer(bytes);
    spent?.push(grown);
    const start = grown.length - written;
    this.#bytes.copy(grown, start, this.#start);
    if (this.#bytes.length === reusedBytes) reused = this.#bytes;
    this.#bytes = grown;
    this.#start = start;
  }
}

function allocate(bytes: number, written: number): Buffer {
  // A message that is mostly one long value gets its final size at once, and needs no second copy.
  const isOneValue = written < bytesFirst;
  if (bytes <= ownBytesMax || bytes > reusedBytes || isOneValue) return Buffer.allocUnsafe(bytes);
  const buffer = reused ?? Buffer.allocUnsafeSlow(reusedBytes);
  reused = null;
  return buffer;
}

function varintBytes(low: number, high: number): number {
  const bits = high > 0 ? 64 - Math.clz32(high) : 32 - Math.clz32(low);
  return Math.max(1, Math.ceil(bits / 7));
}

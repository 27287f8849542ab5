// hot path
// Reads protobuf primitives. Malformed input puts the reader in a permanent failed state, in which
// it is at the end and returns zeros. A decoder's loops then end, and it checks `failure` only
// once.

const low7 = 0x7f;

/** Shared by all readers, because creating a DataView costs as much as reading a small message. */
const scratch = new DataView(new ArrayBuffer(8));

/** The values of one-byte varints. `BigInt()` is a call into V8's runtime. */
const smallNumbers: readonly bigint[] = Array.from({ length: 0x80 }, (_, value) => BigInt(value));

/** Every request names its source, usually the same one, and `toString` is a call into Node. */
let lastString = "";
const repeatedBytesMax = 64;

export class WireReader {
  readonly #bytes: Buffer;
  #elementsLeft: number;
  #failure: string | null = null;
  /** The offset of the next byte to read. */
  offset = 0;
  /** The number of recursive messages that are being read. */
  depth = 0;
  /** Set this if the fields must not keep the whole input in memory. */
  copiesBytes = false;
  /** Names the first field that was refused. Reading goes on, so the rest of a frame is not affected. */
  refusal: string | null = null;

  constructor(bytes: Uint8Array, elementsMax: number) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#elementsLeft = elementsMax;
  }

  get failure(): string | null {
    return this.#failure;
  }

  fail(why: string): void {
    this.#failure ??= `${why} at byte ${this.offset}`;
    this.offset = this.#bytes.length;
  }

  /** Counts a decoded object, so that a frame of two-byte messages cannot fill the heap. */
  countElement(): void {
    this.#elementsLeft -= 1;
    if (this.#elementsLeft < 0) this.fail("too many elements");
  }

  /** Reads a varint's lower 32 bits, unsigned. Longer ones are truncated, as protobuf specifies. */
  varint32(): number {
    const bytes = this.#bytes;
    const first = bytes[this.offset] ?? 0x80;
    if (first < 0x80) {
      this.offset += 1;
      return first;
    }
    const second = bytes[this.offset + 1] ?? 0x80;
    if (second >= 0x80) return this.#varintLow();
    this.offset += 2;
    return (first & low7) | (second << 7);
  }

  uint64(): bigint {
    const first = this.#bytes[this.offset] ?? 0x80;
    if (first < 0x80) {
      this.offset += 1;
      return smallNumbers[first] ?? 0n;
    }
    this.#readHalves();
    return scratch.getBigUint64(0, true);
  }

  /** A value above 2^53 is rounded. */
  uint53(): number {
    const bytes = this.#bytes;
    if ((bytes[this.offset] ?? 0x80) < 0x80 || (bytes[this.offset + 1] ?? 0x80) < 0x80) {
      return this.varint32();
    }
    const low = this.#varintLow();
    const high = scratch.getUint32(4, true);
    return high === 0 ? low : high * 2 ** 32 + low;
  }

  int64(): bigint {
    this.#readHalves();
    return scratch.getBigInt64(0, true);
  }

  double(): number {
    if (this.offset + 8 > this.#bytes.length) {
      this.fail("a double is cut short");
      return 0;
    }
    this.offset += 8;
    return this.#bytes.readDoubleLE(this.offset - 8);
  }

  /** Reads a length and returns the field's end offset, or the input's end after a failure. */
  end(limit: number): number {
    const length = this.varint32();
    const end = this.offset + length;
    if (end <= limit) return end;
    this.fail("a field is longer than its enclosing message");
    return this.offset;
  }

  /** Returns a view, or a copy if `copiesBytes` is set. */
  view(end: number): Uint8Array {
    const view = this.#bytes.subarray(this.offset, end);
    this.offset = end;
    return this.copiesBytes ? Buffer.from(view) : view;
  }

  string(end: number): string {
    const start = this.offset;
    this.offset = end;
    if (end - start > repeatedBytesMax) return this.#bytes.toString("utf8", start, end);
    if (!isAsciiOf(lastString, this.#bytes, start, end))
      lastString = this.#bytes.toString("utf8", start, end);
    return lastString;
  }

  /** Skips an unknown field. Groups (wire types 3 and 4) do not exist in proto3. */
  skip(tag: number, limit: number): void {
    const wireType = tag & 7;
    if (wireType === 0) this.#readHalves();
    else if (wireType === 2) this.offset = this.end(limit);
    else if (wireType === 1) this.offset += 8;
    else if (wireType === 5) this.offset += 4;
    else this.fail(`unsupported wire type ${wireType}`);
    if (tag >>> 3 === 0) this.fail("a field without a number");
    this.close(limit);
  }

  /** Skips a field, and returns true if it has any value but zero, false or empty. */
  skipIsSet(tag: number, limit: number): boolean {
    const start = this.offset;
    this.skip(tag, limit);
    // An empty field has a length of zero, so each default value consists of zero bytes.
    for (let at = start; at < this.offset; at++) if (this.#bytes[at] !== 0) return true;
    return false;
  }

  /** Call at the end of a message or field to check that the last read did not overrun it. */
  close(end: number): void {
    if (this.offset > end) this.fail("a field is longer than its enclosing message");
  }

  #varintLow(): number {
    this.#readHalves();
    return scratch.getUint32(0, true);
  }

  #readHalves(): void {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#bytes[this.offset];
      if (byte === undefined) break;
      this.offset += 1;
      const bits = byte & low7;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else high |= bits << (shift - 32);
      if (byte < 0x80) {
        scratch.setInt32(0, low, true);
        scratch.setInt32(4, high, true);
        return;
      }
    }
    this.fail("unterminated varint");
    scratch.setBigUint64(0, 0n);
  }
}

function isAsciiOf(text: string, bytes: Buffer, start: number, end: number): boolean {
  if (text.length !== end - start) return false;
  for (let at = start; at < end; at++) {
    const code = text.charCodeAt(at - start);
    if (code !== bytes[at] || code >= 0x80) return false;
  }
  return true;
}

// Turns units (units.ts) back into the bytes of a blob. Wrong units give wrong bytes or an error. Every
// unit, or header with its bytes, adds at least one bit, so a limit on the output also limits the time.

import { corrupt } from "../content.ts";
import { BlockCodes, headerBytesMax, lengthBases, lengthExtraBits } from "./codes.ts";
import * as unit from "./units.ts";

const chunkBytes = 1024 * 1024;
/** A unit has at most 28 bits, so these always fit behind a chunk that is almost full. */
const batchUnits = 16 * 1024;

export class Joiner {
  readonly #write: (chunk: Uint8Array) => void;
  readonly #out = new Uint8Array(chunkBytes + 4 * batchUnits + headerBytesMax);
  readonly #view = new DataView(this.#out.buffer);
  #bytes = 0;
  /** Up to seven bits that follow the complete bytes. */
  #bits = 0;
  #count = 0;

  readonly #codes = new BlockCodes();
  /** For each unit up to `endOfBlock`: its bits times 32 plus their number, or 0 if the block lacks it. */
  readonly #encoded = new Int32Array(unit.endOfBlock + 1);
  #isInBlock = false;

  /** The unit that announced the bytes of a header or of padding, or 0 if none is incomplete. */
  #announced = 0;
  readonly #header = new Uint8Array(headerBytesMax);
  readonly #headerView = new DataView(this.#header.buffer);
  #headerBytes = 0;

  /** `write` must be done with the chunk when it returns. */
  constructor(write: (chunk: Uint8Array) => void) {
    this.#write = write;
  }

  push(units: Uint16Array, from: number, end: number): void {
    for (let at = from; at < end;) {
      const stop = Math.min(end, at + batchUnits);
      if (this.#announced !== 0) at = this.#collectHeader(units, at, stop);
      else if (this.#isInBlock) at = this.#encode(units, at, stop);
      else at = this.#copyBytes(units, at, stop);
      if (this.#bytes >= chunkBytes) this.#flush();
    }
  }

  end(): void {
    if (this.#isInBlock || this.#announced !== 0 || this.#count !== 0) throw invalid();
    this.#flush();
  }

  #flush(): void {
    this.#write(this.#out.subarray(0, this.#bytes));
    this.#bytes = 0;
  }

  #copyBytes(units: Uint16Array, from: number, end: number): number {
    let at = from;
    while (at < end && (units[at] as number) < 256) at++;
    if (at > from) {
      if (this.#count !== 0) throw invalid();
      this.#out.set(units.subarray(from, at), this.#bytes);
      this.#bytes += at - from;
      return at;
    }
    this.#announced = units[at] as number;
    this.#headerBytes = 0;
    const bits = bitsOf(this.#announced);
    if (bits <= 0 || bits > unit.headerBitsMax) throw invalid();
    return at + 1;
  }

  #collectHeader(units: Uint16Array, from: number, end: number): number {
    const bits = bitsOf(this.#announced);
    const bytes = Math.ceil(bits / 8);
    const at = Math.min(end, from + bytes - this.#headerBytes);
    this.#header.set(units.subarray(from, at), this.#headerBytes);
    this.#headerBytes += at - from;
    if (this.#headerBytes < bytes) return at;
    for (let done = 0; done < bits; done += 8) {
      const count = Math.min(8, bits - done);
      this.#bits |= ((this.#header[done >> 3] as number) & ((1 << count) - 1)) << this.#count;
      this.#count += count;
      if (this.#count < 8) continue;
      this.#out[this.#bytes++] = this.#bits;
      this.#bits >>= 8;
      this.#count -= 8;
    }
    if (this.#announced >= unit.table) this.#beginBlock(bits);
    this.#announced = 0;
    return at;
  }

  #beginBlock(headerBits: number): void {
    if (this.#codes.readHeader(this.#headerView, 0) !== headerBits) throw invalid();
    const { codes, lengths } = this.#codes.symbols;
    const encode = (symbol: number, extra = 0, extraBits = 0): number => {
      const length = lengths[symbol] as number;
      return (
        length && (((extra << length) | (codes[symbol] as number)) << 5) | (length + extraBits)
      );
    };
    const encoded = this.#encoded;
    for (let byte = 0; byte < 256; byte++) encoded[byte] = encode(byte);
    for (let code = 0; code < lengthBases.length; code++) {
      const first = unit.firstLength + (lengthBases[code] as number);
      const extraBits = lengthExtraBits[code] as number;
      for (let extra = 0; extra < 1 << extraBits; extra++)
        encoded[first + extra] = encode(257 + code, extra, extraBits);
    }
    encoded[unit.longestInLongCode] = encode(284, 31, 5);
    encoded[unit.endOfBlock] = encode(256);
    this.#isInBlock = true;
  }

  // hot path
  #encode(units: Uint16Array, from: number, end: number): number {
    const view = this.#view;
    const encoded = this.#encoded;
    const { codes, lengths } = this.#codes.distances;
    let bytes = this.#bytes;
    let bits = this.#bits;
    let count = this.#count;
    let at = from;
    while (at < end) {
      const next = units[at++] as number;
      // Each step adds at most 20 bits to the seven that may be left.
      if (next <= unit.endOfBlock) {
        const entry = encoded[next] as number;
        if (entry === 0) throw invalid();
        bits |= (entry >> 5) << count;
        count += entry & 31;
      } else {
        const distance = next - unit.firstDistance;
        if (distance < 0) throw invalid();
        const extraBits = 30 - Math.clz32(distance | 2);
        const symbol = 2 * extraBits + (distance >> extraBits);
        const length = lengths[symbol] as number;
        if (length === 0) throw invalid();
        bits |= (codes[symbol] as number) << count;
        count += length;
        view.setInt32(bytes, bits, true);
        bytes += count >> 3;
        bits >>= count & ~7;
        count &= 7;
        bits |= (distance & ((1 << extraBits) - 1)) << count;
        count += extraBits;
      }
      view.setInt32(bytes, bits, true);
      bytes += count >> 3;
      bits >>= count & ~7;
      count &= 7;
      if (next === unit.endOfBlock) {
        this.#isInBlock = false;
        break;
      }
    }
    this.#bytes = bytes;
    this.#bits = bits;
    this.#count = count;
    return at;
  }
}

const bitsOf = (announced: number): number =>
  announced - (announced >= unit.table ? unit.table : unit.plainBits);

const invalid = (): Error => corrupt("the delta does not describe a deflate stream");

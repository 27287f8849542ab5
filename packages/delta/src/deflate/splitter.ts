// Turns a blob into units (units.ts). It follows gzip members for as long as there are any, and takes
// the rest as plain bytes. It can resume at any position that it has reported, because decoding a
// match's length and distance needs none of the earlier data.

import { type Content, corrupt, readAt, sizeOf } from "../content.ts";
import { BlockCodes, headerBytesMax, lengthBases, lengthExtraBits, lookupBits } from "./codes.ts";
import * as unit from "./units.ts";

/** What the splitter reads next. A delta has these numbers. */
export const expects = {
  member: 0,
  block: 1,
  /** `detail` is the number of bits since the block began. */
  tokens: 2,
  /** For these two, `detail` is the number of plain bytes that come first. */
  bytesThenMember: 3,
  bytesThenBlock: 4,
} as const;

export interface Position {
  readonly bit: number;
  readonly expects: number;
  readonly detail: number;
}

export const blobStart: Position = { bit: 0, expects: expects.member, detail: 0 };

/** A gzip header must fit in half of it. */
const windowBytes = 128 * 1024;
const trailerBytes = 8;
/** The end of a block, with the two units of its padding. */
const tokenUnitsMax = 3;
const lookupMask = (1 << lookupBits) - 1;

export class Splitter {
  readonly #content: Content;
  readonly #size: number;
  readonly #codes = new BlockCodes();
  /** Zeros follow the content, so that reading a header or a token needs no check of the end. */
  readonly #window = new Uint8Array(windowBytes + headerBytesMax);
  readonly #view = new DataView(this.#window.buffer);
  /** The window's offset in the blob, and how many of its bytes are the blob's. */
  #start = 0;
  #filled = 0;
  /** Counted from the window's start. */
  #bit = 0;
  #expects: number = expects.member;
  #bytesLeft = 0;
  /** Where the block of `#codes` begins in the blob. */
  #blockBit = -1;
  #isLastBlock = false;

  constructor(content: Content) {
    this.#content = content;
    this.#size = sizeOf(content);
  }

  get position(): Position {
    const bit = this.#start * 8 + this.#bit;
    const detail = this.#expects === expects.tokens ? bit - this.#blockBit : this.#bytesLeft;
    return { bit, expects: this.#expects, detail };
  }

  /** The position may come from an untrusted delta. A wrong one gives wrong units or an error. */
  seek({ bit, expects: next, detail }: Position): void {
    const isInBlock = next === expects.tokens;
    if (bit > this.#size * 8 || next > expects.bytesThenBlock || (isInBlock && detail > bit))
      throw corrupt("the delta names an invalid position in its base");
    if (isInBlock && bit - detail !== this.#blockBit) {
      this.#moveTo(bit - detail);
      this.#readCodes();
    }
    this.#moveTo(bit);
    this.#expects = next;
    this.#bytesLeft = isInBlock ? 0 : detail;
  }

  /** Writes the units that fit between `from` and `end`, and returns where they end. */
  fill(out: Uint16Array, from: number, end: number): number {
    let at = from;
    for (;;) {
      const offset = this.#start + (this.#bit >>> 3);
      if (this.#expects === expects.member && offset >= this.#size) return at;
      if (offset >= this.#size) throw corrupt("the gzip stream is cut off");
      const isPlain = this.#expects >= expects.bytesThenMember;
      // Where this stops must not depend on the window, or the two sides would cut the base differently.
      const isBlock = this.#expects === expects.block;
      if (end - at < (isPlain ? 1 : isBlock ? unit.stepUnitsMax : tokenUnitsMax)) return at;
      this.#need(this.#expects === expects.member ? windowBytes / 2 : headerBytesMax);
      if (isPlain) at = this.#copyBytes(out, at, end);
      else if (this.#expects === expects.tokens) at = this.#readTokens(out, at, end);
      else if (this.#expects === expects.block) at = this.#beginBlock(out, at);
      else this.#beginMember(offset);
    }
  }

  #moveTo(bit: number): void {
    const offset = Math.floor(bit / 8);
    if (offset < this.#start || offset > this.#start + this.#filled) {
      this.#start = offset;
      this.#filled = 0;
    }
    this.#bit = bit - this.#start * 8;
    this.#need(headerBytesMax);
  }

  /** Afterwards the window has this many bytes from the current one, or the rest of the blob. */
  #need(bytes: number): void {
    const at = this.#bit >>> 3;
    const hasEnd = this.#filled > 0 && this.#start + this.#filled === this.#size;
    if (at + bytes <= this.#filled || hasEnd) return;
    this.#start += at;
    this.#bit &= 7;
    this.#filled = readAt(this.#content, this.#window.subarray(0, windowBytes), this.#start);
    this.#window.fill(0, this.#filled, this.#filled + headerBytesMax);
  }

  #expectBytes(bytes: number, then: "bytesThenMember" | "bytesThenBlock"): void {
    this.#expects = expects[then];
    this.#bytesLeft = bytes;
    if (bytes === 0) this.#endBytes();
  }

  #endBytes(): void {
    this.#expects = this.#expects === expects.bytesThenBlock ? expects.block : expects.member;
  }

  #copyBytes(out: Uint16Array, at: number, end: number): number {
    const from = this.#bit >>> 3;
    const count = Math.min(this.#bytesLeft, end - at, this.#filled - from);
    out.set(this.#window.subarray(from, from + count), at);
    this.#bit += count * 8;
    this.#bytesLeft -= count;
    if (this.#bytesLeft === 0) this.#endBytes();
    return at + count;
  }

  /** RFC 1952, section 2.3. */
  #beginMember(offset: number): void {
    const bytes = this.#window.subarray(this.#bit >>> 3, this.#filled);
    if (bytes.length < 18 || bytes[0] !== 0x1f || bytes[1] !== 0x8b || bytes[2] !== 8) {
      this.#expectBytes(this.#size - offset, "bytesThenMember");
      return;
    }
    const flags = bytes[3] as number;
    let length = 10;
    if (flags & 4) length += 2 + (bytes[10] as number) + (bytes[11] as number) * 256;
    for (const text of [8, 16]) {
      if (flags & text) length = bytes.indexOf(0, length) + 1;
      if (length === 0) throw corrupt("a gzip header is too long");
    }
    this.#expectBytes(length + (flags & 2), "bytesThenBlock");
  }

  #readCodes(): number {
    const start = this.#bit;
    // If the header is invalid, the codes belong to no block.
    this.#blockBit = -1;
    const end = this.#codes.readHeader(this.#view, start);
    this.#codes.symbols.prepareDecoding();
    this.#codes.distances.prepareDecoding();
    this.#blockBit = this.#start * 8 + start;
    this.#isLastBlock = (this.#peek(start) & 1) === 1;
    return end;
  }

  #beginBlock(out: Uint16Array, at: number): number {
    const start = this.#bit;
    const first = this.#peek(start);
    if ((first & 6) !== 0) {
      const end = this.#readCodes();
      this.#expects = expects.tokens;
      return this.#copyBits(out, at, unit.table, end - start);
    }
    const lengthAt = (start + 3 + 7) >>> 3;
    const stored = this.#view.getUint16(lengthAt, true);
    if (first & 1) this.#expectBytes(stored + trailerBytes, "bytesThenMember");
    else this.#expectBytes(stored, "bytesThenBlock");
    return this.#copyBits(out, at, unit.plainBits, (lengthAt + 4) * 8 - start);
  }

  #peek(bit: number): number {
    return this.#view.getUint32(bit >>> 3, true) >>> (bit & 7);
  }

  #copyBits(out: Uint16Array, from: number, kind: number, count: number): number {
    let at = from;
    out[at++] = kind + count;
    for (let done = 0; done < count; done += 8)
      out[at++] = this.#peek(this.#bit + done) & (0xff >> Math.max(0, done + 8 - count));
    this.#bit += count;
    return at;
  }

  // hot path
  #readTokens(out: Uint16Array, from: number, end: number): number {
    const view = this.#view;
    const { symbols, distances } = this.#codes;
    const symbolLookup = symbols.lookup;
    const distanceLookup = distances.lookup;
    const hasEnd = this.#start + this.#filled === this.#size;
    // A token has at most six bytes.
    const bitEnd = (hasEnd ? this.#filled : this.#filled - 8) * 8;
    const last = end - tokenUnitsMax;
    let bit = this.#bit;
    let at = from;
    while (at <= last && bit < bitEnd) {
      // A read gives at least 25 bits.
      let bits = view.getInt32(bit >>> 3, true) >> (bit & 7);
      let entry = (symbolLookup[bits & lookupMask] as number) || symbols.decodeLong(bits);
      let symbol = entry >> 4;
      bit += entry & 15;
      if (symbol < 256) {
        out[at++] = symbol;
        continue;
      }
      if (symbol === 256) {
        this.#bit = bit;
        out[at++] = unit.endOfBlock;
        return this.#endBlock(out, at);
      }
      if (symbol > 285) throw corrupt("a deflate block has an invalid length");
      let extraBits = lengthExtraBits[symbol - 257] as number;
      const extra = (bits >> (entry & 15)) & ((1 << extraBits) - 1);
      const length = (lengthBases[symbol - 257] as number) + extra;
      out[at++] = length === 255 && extra > 0 ? unit.longestInLongCode : unit.firstLength + length;
      bit += extraBits;

      bits = view.getInt32(bit >>> 3, true) >> (bit & 7);
      entry = (distanceLookup[bits & lookupMask] as number) || distances.decodeLong(bits);
      symbol = entry >> 4;
      bit += entry & 15;
      if (symbol > 29) throw corrupt("a deflate block has an invalid distance");
      if (symbol < 4) {
        out[at++] = unit.firstDistance + symbol;
        continue;
      }
      extraBits = (symbol >> 1) - 1;
      bits = view.getInt32(bit >>> 3, true) >> (bit & 7);
      const base = (2 + (symbol & 1)) << extraBits;
      out[at++] = unit.firstDistance + base + (bits & ((1 << extraBits) - 1));
      bit += extraBits;
    }
    this.#bit = bit;
    return at;
  }

  #endBlock(out: Uint16Array, at: number): number {
    if (!this.#isLastBlock) {
      this.#expects = expects.block;
      return at;
    }
    this.#expectBytes(trailerBytes, "bytesThenMember");
    const padding = -this.#bit & 7;
    return padding === 0 ? at : this.#copyBits(out, at, unit.plainBits, padding);
  }
}

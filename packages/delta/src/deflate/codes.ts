// The Huffman codes of a deflate block (RFC 1951, section 3.2).

import { corrupt } from "../content.ts";
import { headerBitsMax } from "./units.ts";

export const lengthBases = Uint8Array.of(
  ...[0, 1, 2, 3, 4, 5, 6, 7, 8, 10, 12, 14, 16, 20, 24, 28],
  ...[32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 255],
);
export const lengthExtraBits = lengthBases.map((_, at) =>
  at < 8 || at === 28 ? 0 : (at >> 2) - 1,
);

const lengthCodeOrder = [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15];

/** Codes of up to this many bits are decoded with one lookup. A larger table takes too long to fill. */
export const lookupBits = 11;

/** A canonical Huffman code. Deflate packs codes from their last bit, so they are stored reversed. */
export class Code {
  /** The length of each symbol's code, or 0 if it has none. */
  readonly lengths: Uint8Array;
  readonly codes: Uint16Array;
  /** For the next `lookupBits` bits: the symbol times 16 plus its length, or 0 if the code is longer. */
  readonly lookup = new Uint16Array(1 << lookupBits);
  readonly #counts = new Uint16Array(16);
  readonly #next = new Uint16Array(16);
  /** The symbols in the order of their codes. */
  readonly #sorted: Uint16Array;

  constructor(symbols: number) {
    this.lengths = new Uint8Array(symbols);
    this.codes = new Uint16Array(symbols);
    this.#sorted = new Uint16Array(symbols);
  }

  /** Assigns the codes. An incomplete code is accepted, and its unused bit patterns fail to decode. */
  assign(given: Uint8Array): this {
    const { lengths, codes } = this;
    const counts = this.#counts.fill(0);
    const next = this.#next;
    lengths.fill(0).set(given);
    for (const length of given) (counts[length] as number) += 1;
    for (let length = 1, code = 0; length < 16; length++) {
      next[length] = code;
      code += counts[length] as number;
      if (code > 1 << length) throw corrupt("a deflate block has an invalid Huffman code");
      code <<= 1;
    }
    for (let symbol = 0; symbol < given.length; symbol++) {
      const length = given[symbol] as number;
      if (length > 0) codes[symbol] = reverse((next[length] as number)++, length);
    }
    return this;
  }

  /** Fills the tables that `decode` needs, for codes of up to `bits` bits. */
  prepareDecoding(bits = lookupBits): this {
    const { lengths, codes, lookup } = this;
    const next = this.#next;
    const size = 1 << bits;
    lookup.fill(0, 0, size);
    for (let length = 1, offset = 0; length < 16; length++) {
      next[length] = offset;
      offset += this.#counts[length] as number;
    }
    for (let symbol = 0; symbol < lengths.length; symbol++) {
      const length = lengths[symbol] as number;
      if (length === 0) continue;
      this.#sorted[(next[length] as number)++] = symbol;
      if (length > bits) continue;
      for (let at = codes[symbol] as number; at < size; at += 1 << length)
        lookup[at] = (symbol << 4) | length;
    }
    return this;
  }

  /** Returns an entry like those of `lookup`, for a code of any length. */
  decodeLong(bits: number): number {
    for (let length = 1, code = 0, first = 0, offset = 0; length < 16; length++) {
      code |= (bits >> (length - 1)) & 1;
      const count = this.#counts[length] as number;
      if (code - first < count)
        return ((this.#sorted[offset + code - first] as number) << 4) | length;
      offset += count;
      first = (first + count) << 1;
      code <<= 1;
    }
    throw corrupt("a deflate block has bits that are in none of its codes");
  }
}

function reverse(code: number, length: number): number {
  let bits = ((code & 0x5555) << 1) | ((code >> 1) & 0x5555);
  bits = ((bits & 0x3333) << 2) | ((bits >> 2) & 0x3333);
  bits = ((bits & 0x0f0f) << 4) | ((bits >> 4) & 0x0f0f);
  return (((bits & 0xff) << 8) | (bits >> 8)) >> (16 - length);
}

const fixedLengths = new Uint8Array(288).fill(8).fill(9, 144, 256).fill(7, 256, 280);
const fixedDistances = new Uint8Array(32).fill(5);

/** The two codes of the current block. */
export class BlockCodes {
  /** For literals, lengths and the end of the block. */
  readonly symbols = new Code(288);
  readonly distances = new Code(32);
  readonly #lengthCode = new Code(19);
  readonly #lengths = new Uint8Array(320);

  /**
   * Reads the header of a Huffman block from its first bit, and returns the bit after it. `view` must have
   * room for the longest header and four more bytes.
   */
  readHeader(view: DataView, start: number): number {
    let bit = start;
    const peek = (): number => view.getUint32(bit >>> 3, true) >>> (bit & 7);
    const take = (count: number): number => {
      const bits = peek() & ((1 << count) - 1);
      bit += count;
      return bits;
    };
    const type = take(3) >> 1;
    if (type === 1) {
      this.symbols.assign(fixedLengths);
      this.distances.assign(fixedDistances);
      return bit;
    }
    if (type !== 2) throw corrupt("a deflate block has an unknown type");
    const symbols = take(5) + 257;
    const total = symbols + take(5) + 1;
    const lengths = this.#lengths.fill(0);
    for (const symbol of lengthCodeOrder.slice(0, take(4) + 4)) lengths[symbol] = take(3);
    const { lookup } = this.#lengthCode.assign(lengths.subarray(0, 19)).prepareDecoding(7);
    for (let at = 0; at < total;) {
      const entry = lookup[peek() & 127] as number;
      if (entry === 0) throw corrupt("a deflate block has an invalid code length");
      bit += entry & 15;
      const symbol = entry >> 4;
      if (symbol < 16) {
        lengths[at++] = symbol;
        continue;
      }
      const repeats = symbol === 16 ? 3 + take(2) : symbol === 17 ? 3 + take(3) : 11 + take(7);
      if (at + repeats > total || (symbol === 16 && at === 0))
        throw corrupt("a deflate block repeats a code length too often");
      lengths.fill(symbol === 16 ? (lengths[at - 1] as number) : 0, at, at + repeats);
      at += repeats;
    }
    this.symbols.assign(lengths.subarray(0, symbols));
    this.distances.assign(lengths.subarray(symbols, total));
    return bit;
  }
}

/** The room that `readHeader` needs. */
export const headerBytesMax = Math.ceil(headerBitsMax / 8) + 8;

// A bitfield of the pieces of one blob. In serialized form, piece 0 is the highest bit of byte 0,
// as in BitTorrent (BEP 3).

/** Zero-based index of a piece in its blob. */
export type PieceIndex = number;

export class PieceSet {
  /** The number of pieces in the blob. */
  readonly length: number;
  /**
   * Each word holds 32 pieces, the first in its highest bit. A node has a set for every neighbour
   * and blob, and a typed array would add 200 bytes to each.
   */
  readonly #words: number[];
  #count = 0;

  constructor(length: number) {
    this.length = length;
    this.#words = new Array<number>(Math.ceil(length / 32)).fill(0);
  }

  static full(length: number): PieceSet {
    const set = new PieceSet(length);
    set.#words.fill(-1);
    if (length % 32 !== 0) set.#words[length >> 5] = ~(-1 >>> (length % 32));
    set.#count = length;
    return set;
  }

  /** Returns null if the size does not match `length` or a bit past the end is set. */
  static fromBytes(bytes: Uint8Array, length: number): PieceSet | null {
    if (bytes.length !== Math.ceil(length / 8)) return null;
    const spare = bytes.length * 8 - length;
    if (spare > 0 && ((bytes.at(-1) ?? 0) & ((1 << spare) - 1)) !== 0) return null;
    const set = new PieceSet(length);
    for (let at = 0; at < bytes.length; at++) {
      set.#words[at >> 2] = set.wordAt(at >> 2) | ((bytes[at] ?? 0) << shiftOfByte(at));
    }
    for (const word of set.#words) set.#count += ones(word);
    return set;
  }

  /** The number of pieces in the set. */
  get count(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count === this.length;
  }

  has(piece: PieceIndex): boolean {
    return (this.wordAt(piece >> 5) & bitOf(piece)) !== 0;
  }

  /** Returns true if the piece was added. An index out of range is ignored. */
  add(piece: PieceIndex): boolean {
    if (piece < 0 || piece >= this.length || this.has(piece)) return false;
    this.#words[piece >> 5] = this.wordAt(piece >> 5) | bitOf(piece);
    this.#count++;
    return true;
  }

  /** Returns true if the piece was in the set. */
  delete(piece: PieceIndex): boolean {
    if (!this.has(piece)) return false;
    this.#words[piece >> 5] = this.wordAt(piece >> 5) & ~bitOf(piece);
    this.#count--;
    return true;
  }

  /** Returns the first missing piece at or after `start`, or `length` if there is none. */
  firstMissing(start: PieceIndex = 0): PieceIndex {
    for (let piece = start; piece < this.length; piece++) if (!this.has(piece)) return piece;
    return this.length;
  }

  *[Symbol.iterator](): Generator<PieceIndex> {
    if (this.#count === 0) return;
    for (let piece = 0; piece < this.length; piece++) if (this.has(piece)) yield piece;
  }

  /** Returns 32 bits at once, for fast set intersections. Returns 0 past the end. */
  wordAt(index: number): number {
    return this.#words[index] ?? 0;
  }

  /** Returns a byte of the wire format, or 0 past the end. */
  byteAt(index: number): number {
    return (this.wordAt(index >> 2) >>> shiftOfByte(index)) & 0xff;
  }

  /** Returns true if this set has more than `pieces` pieces that `other` lacks. */
  hasMoreThan(other: PieceSet, pieces = 0): boolean {
    if (this.#count > other.#count + pieces) return true;
    let lacking = 0;
    for (let at = 0; at < this.#words.length && lacking <= pieces; at++) {
      lacking += ones(this.wordAt(at) & ~other.wordAt(at));
    }
    return lacking > pieces;
  }

  /** Returns a copy in wire format. */
  toBytes(): Uint8Array {
    return new Uint8Array(Math.ceil(this.length / 8)).map((_, at) => this.byteAt(at));
  }

  copy(): PieceSet {
    const set = new PieceSet(this.length);
    for (let at = 0; at < this.#words.length; at++) set.#words[at] = this.wordAt(at);
    set.#count = this.#count;
    return set;
  }
}

/** Returns the mask of a piece within its word. */
export function bitOf(piece: PieceIndex): number {
  return 1 << (31 - (piece & 31));
}

function shiftOfByte(index: number): number {
  return 24 - 8 * (index & 3);
}

/** Counts the set bits (Warren, "Hacker's Delight", 5-1). */
function ones(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

// A hash table from paths to a few numbers. A path of any length takes about 44 bytes, a fraction
// of what it would in a Map.

import { hash, randomUUID } from "node:crypto";

const keyWords = 4;

export class PathTable<Field extends string> {
  readonly #fields: readonly Field[];
  readonly #rowWords: number;
  /** Each row is the first 128 bits of a path's hash, and then its fields. Row 0 is unused. */
  readonly #rows: Uint32Array;
  /** Row numbers, placed by linear probing. At most half of the slots are used. */
  readonly #slots: Uint32Array;
  readonly #salt = randomUUID(); // tidy: it only keeps a layer from choosing texts that collide
  #count = 0;

  /** The caller must not add more than `pathsMax` paths. */
  constructor(fields: readonly Field[], pathsMax: number) {
    this.#fields = fields;
    this.#rowWords = keyWords + fields.length;
    this.#rows = new Uint32Array((pathsMax + 1) * this.#rowWords);
    this.#slots = new Uint32Array(2 ** Math.ceil(Math.log2(2 * pathsMax + 2)));
  }

  /** Returns the path's row, or 0, whose fields are all 0, if it has none. */
  find(path: string): number {
    return this.#slots[this.#slotOf(this.#keyOf(path))] ?? 0;
  }

  /** Returns the path's row. The fields of a new one are 0. */
  add(path: string): number {
    const key = this.#keyOf(path);
    const slot = this.#slotOf(key);
    const row = this.#slots[slot] || ++this.#count;
    this.#slots[slot] = row;
    this.#rows.set(key, row * this.#rowWords);
    return row;
  }

  get(row: number, field: Field): number {
    return this.#rows[this.#indexOf(row, field)] ?? 0;
  }

  set(row: number, field: Field, value: number): void {
    this.#rows[this.#indexOf(row, field)] = value;
  }

  /** Returns a field's value, never 0, by which to compare texts. */
  checksum(text: string): number {
    return this.#keyOf(text)[0] || 1;
  }

  #indexOf(row: number, field: Field): number {
    return row * this.#rowWords + keyWords + this.#fields.indexOf(field);
  }

  #keyOf(path: string): number[] {
    const hex = hash("sha256", this.#salt + path);
    return [0, 8, 16, 24].map((start) => Number.parseInt(hex.slice(start, start + 8), 16));
  }

  #slotOf(key: readonly number[]): number {
    const mask = this.#slots.length - 1;
    for (let slot = (key[0] ?? 0) & mask; ; slot = (slot + 1) & mask) {
      const start = (this.#slots[slot] ?? 0) * this.#rowWords;
      if (start === 0 || key.every((word, at) => this.#rows[start + at] === word)) return slot;
    }
  }
}

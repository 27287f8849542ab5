// The sketches from which TiDB estimates distinct values and frequencies. Their results have the shapes
// of tipb's messages, and build each list when it is read, so that a wide table's lists never exist together.

import type { Hash } from "./murmur3.ts";
import { countersMax, invalidAnalysis, type SketchSizes } from "./request.ts";

export interface FmSketchResult {
  readonly mask: bigint;
  readonly hashset: readonly bigint[];
}

/** The size of a hash in a response. */
const hashBytes = 10;
const slotsFirst = 8;
const loadMax = 0.75;

/** Flajolet-Martin: it holds the hashes that end in enough zeros, and requires one more when it is full. */
export class FmSketch {
  readonly #sizeMax: number;
  /** A hash table with linear probing, in which 0 is a free slot. A `Set` takes far more memory. */
  #slots = new BigUint64Array(slotsFirst);
  #hasZero = false;
  #size = 0;
  #mask = 0n;

  constructor({ sketchSize }: Pick<SketchSizes, "sketchSize">) {
    this.#sizeMax = Number(sketchSize);
  }

  /** Returns the change in the size of the result, in bytes. */
  add([hash]: Hash): number {
    if ((hash & this.#mask) !== 0n) return 0;
    const before = this.#size;
    this.#insert(hash);
    const slots = this.#slots;
    if (this.#size > this.#sizeMax) {
      this.#mask = BigInt.asUintN(64, this.#mask * 2n + 1n);
      const kept = this.#hashes();
      this.#refill(slots.fill(0n), kept);
    }
    if (this.#size > loadMax * slots.length)
      this.#refill(new BigUint64Array(2 * slots.length), this.#hashes());
    return (this.#size - before) * hashBytes;
  }

  #insert(hash: bigint): void {
    if (hash === 0n) {
      if (!this.#hasZero) this.#size += 1;
      this.#hasZero = true;
      return;
    }
    const slots = this.#slots;
    const last = slots.length - 1;
    // The low bits of all hashes are zeros.
    let index = Number(hash >> 34n) & last;
    for (; slots[index] !== 0n; index = (index + 1) & last) if (slots[index] === hash) return;
    slots[index] = hash;
    this.#size += 1;
  }

  #refill(slots: BigUint64Array<ArrayBuffer>, hashes: readonly bigint[]): void {
    this.#slots = slots;
    this.#hasZero = false;
    this.#size = 0;
    for (const hash of hashes) this.#insert(hash);
  }

  #hashes(): bigint[] {
    const hashes = this.#hasZero ? [0n] : [];
    for (const hash of this.#slots)
      if (hash !== 0n && (hash & this.#mask) === 0n) hashes.push(hash);
    return hashes;
  }

  finish(): FmSketchResult {
    const hashes = () => this.#hashes();
    return {
      mask: this.#mask,
      get hashset() {
        return hashes();
      },
    };
  }
}

export interface CountMinResult {
  readonly rows: readonly { readonly counters: readonly number[] }[];
  readonly topN?: readonly { readonly data: Buffer; readonly count: bigint }[];
}

export class CountMinSketch {
  readonly #rows: readonly Uint32Array[];
  readonly #width: bigint;

  /** Returns null if the request asks for none. `count` is the number of such sketches in the request. */
  static of({ cmsketchDepth: depth, cmsketchWidth: width }: SketchSizes, count: number) {
    if (depth <= 0 || width <= 0) return null;
    // A row costs about as much as 64 counters.
    if (depth * Math.max(width, 64) * count > countersMax) {
      throw invalidAnalysis(`its count-min sketches have more than ${countersMax} counters`);
    }
    return new CountMinSketch(depth, width);
  }

  private constructor(depth: number, width: number) {
    this.#rows = Array.from({ length: depth }, () => new Uint32Array(width));
    this.#width = BigInt(width);
  }

  add([first, step]: Hash, count: number): void {
    let hash = first;
    for (const row of this.#rows) {
      const index = Number(hash % this.#width);
      row[index] = (row[index] ?? 0) + count;
      hash = BigInt.asUintN(64, hash + step);
    }
  }

  finish(): CountMinResult {
    return {
      rows: this.#rows.map((row) => ({
        get counters() {
          return Array.from(row);
        },
      })),
    };
  }
}

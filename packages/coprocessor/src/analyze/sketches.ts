// The sketches from which TiDB estimates distinct values and frequencies. Their results have the shapes
// of tipb's messages.

import type { Hash } from "./murmur3.ts";
import { countersMax, invalidAnalysis, type SketchSizes } from "./request.ts";

export interface FmSketchResult {
  readonly mask: bigint;
  readonly hashset: readonly bigint[];
}

/** The size of a hash in a response. */
const hashBytes = 10;

/** Flajolet-Martin: it holds the hashes that end in enough zeros, and requires one more when it is full. */
export class FmSketch {
  readonly #sizeMax: number;
  readonly #hashes = new Set<bigint>();
  #mask = 0n;

  constructor({ sketchSize }: Pick<SketchSizes, "sketchSize">) {
    this.#sizeMax = Number(sketchSize);
  }

  /** Returns the change in the size of the result, in bytes. */
  add([hash]: Hash): number {
    const { size } = this.#hashes;
    this.#insert(hash);
    return (this.#hashes.size - size) * hashBytes;
  }

  #insert(hash: bigint): void {
    if ((hash & this.#mask) !== 0n) return;
    this.#hashes.add(hash);
    if (this.#hashes.size <= this.#sizeMax) return;
    this.#mask = BigInt.asUintN(64, this.#mask * 2n + 1n);
    for (const held of this.#hashes) if ((held & this.#mask) !== 0n) this.#hashes.delete(held);
  }

  finish(): FmSketchResult {
    return { mask: this.#mask, hashset: [...this.#hashes] };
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
    return { rows: this.#rows.map((row) => ({ counters: Array.from(row) })) };
  }
}

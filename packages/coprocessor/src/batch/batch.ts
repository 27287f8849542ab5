// hot path
// Pairs with some of their columns decoded, and the rows among them that a filter has selected. Decoding
// never fails: a pair that is damaged or has an unusual value is set aside for the row path.

import type { PairDecoder } from "../codec/pair-decoder.ts";
import { Pairs, PairView, pairsMax, Selection } from "../codec/pairs.ts";
import type { CellRows } from "../codec/row.ts";
import { type EvalContext, SqlError } from "../context.ts";
import type { Expression } from "../expressions/expression.ts";
import { BatchColumn, type ColumnSource } from "./column.ts";

/** A plan that uses more columns goes row by row. */
const columnsMax = 64;
/** So does one whose stages read columns more often for each row, because no time is checked in a batch. */
const readsMax = 2 * columnsMax;
const noPairs = new Pairs();
const everyRow = Int32Array.from({ length: pairsMax }, (_, row) => row);

export class Batch implements ColumnSource {
  pairs: Pairs = noPairs;
  cells: CellRows | null = null;
  /** Changes whenever the batch gets new pairs. */
  serial = 0;
  readonly selected = new Selection();
  /** For each row, the bytes that the row path would have counted against the budget. */
  readonly work = new Int32Array(pairsMax);
  readonly #isAside = new Uint8Array(pairsMax);
  #hasAside = false;
  readonly #decoder: PairDecoder;
  readonly #context: EvalContext;
  readonly #pair = new PairView();
  readonly #columns = new Map<number, BatchColumn | null>();
  #alike: Alike | null = null;

  constructor(decoder: PairDecoder, context: EvalContext) {
    this.#decoder = decoder;
    this.#context = context;
  }

  /** Estimates the memory that the batch keeps. */
  get heldBytes(): number {
    return (4 + this.#columns.size) * 12 * pairsMax;
  }

  /** Returns a column of the scan, or null if a batch cannot hold it. */
  column(offset: number): BatchColumn | null {
    if (!this.#columns.has(offset) && this.#columns.size < columnsMax)
      this.#columns.set(offset, BatchColumn.of(this.#decoder, offset, this.#context));
    return this.#columns.get(offset) ?? null;
  }

  /** Selects all of the pairs. */
  start(pairs: Pairs): void {
    this.pairs = pairs;
    this.cells = this.#decoder.loadAll(pairs);
    this.serial += 1;
    this.selected.rows.set(everyRow);
    this.selected.count = pairs.count;
    this.work.fill(0);
    if (this.#hasAside) this.#isAside.fill(0);
    this.#hasAside = false;
  }

  /** Forgets the pairs' buffer. */
  unload(): void {
    this.pairs = noPairs;
    this.#pair.at(noPairs, 0);
  }

  /** Decodes columns of the selected rows. Even without columns, it finds the pairs that are damaged. */
  load(columns: readonly BatchColumn[], textBytesMax: number): void {
    for (const column of columns) column.read(this, textBytesMax);
    const { rows, count } = this.selected;
    for (let index = 0; columns.length === 0 && index < count; index += 1) {
      const row = rows[index] as number;
      if (this.cells?.has(row) !== true) this.decodeAlone(null, row);
    }
  }

  decodeAlone(column: BatchColumn | null, row: number): void {
    try {
      if (this.#isAside[row] === 0) {
        this.#decoder.load(this.#pair.at(this.pairs, row));
        if (column === null || column.decode(row)) return;
      }
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
    }
    this.#isAside[row] = 1;
    this.#hasAside = true;
    column?.setNull(row);
  }

  /** Returns the first row from `row` on that is set aside, or the number of rows. */
  nextAside(row: number): number {
    const found = this.#hasAside ? this.#isAside.indexOf(1, row) : -1;
    return found < 0 ? this.pairs.count : found;
  }

  /** Adds the work of an expression that reads a string column, and a constant of `constantBytes`. */
  charge({ starts, ends }: BatchColumn, { rows, count }: Selection, constantBytes: number): void {
    const { work } = this;
    for (let index = 0; index < count; index += 1) {
      const row = rows[index] as number;
      const bytes = (ends[row] as number) - (starts[row] as number) + constantBytes;
      work[row] = (work[row] as number) + bytes;
    }
  }

  workBetween(from: number, to: number): number {
    let sum = 0;
    for (let row = from; row < to; row += 1) sum += this.work[row] as number;
    return sum;
  }

  /**
   * Returns, for each selected row, an earlier one that has the same bytes in the columns, or else the row
   * itself. So a group's key is computed about once for each batch.
   */
  findAlike(columns: readonly BatchColumn[]): Int32Array {
    this.#alike ??= { firsts: new Int32Array(pairsMax), slots: new Int32Array(2 ** slotBits) };
    const { firsts, slots } = this.#alike;
    const { rows, count } = this.selected;
    const { bytes } = this.pairs;
    slots.fill(-1);
    for (let index = 0; index < count; index += 1) {
      const row = rows[index] as number;
      const slot = hashOf(columns, row, bytes) >>> (32 - slotBits);
      const other = slots[slot] as number;
      const first = other >= 0 && areAlike(columns, row, other, bytes) ? other : row;
      slots[slot] = first;
      firsts[row] = first;
    }
    return firsts;
  }
}

const slotBits = 9;

interface Alike {
  readonly firsts: Int32Array;
  /** The last row with each hash. */
  readonly slots: Int32Array;
}

function hashOf(columns: readonly BatchColumn[], row: number, bytes: Buffer): number {
  let hash = 0;
  for (const column of columns) {
    if (column.isText) {
      const end = column.ends[row] as number;
      for (let at = column.starts[row] as number; at < end; at += 1)
        hash = (Math.imul(hash, 31) + (bytes[at] as number)) | 0;
    } else {
      const number = column.numbers[row] as number;
      hash ^= (number | 0) ^ ((number / 2 ** 32) | 0);
    }
    hash = Math.imul(hash + 1, 0x9e37_79b1);
  }
  return hash;
}

function areAlike(columns: readonly BatchColumn[], a: number, b: number, bytes: Buffer): boolean {
  for (const column of columns) {
    if (column.isNull(a) || column.isNull(b)) {
      if (column.isNull(a) !== column.isNull(b)) return false;
    } else if (column.isText) {
      const startA = column.starts[a] as number;
      const startB = column.starts[b] as number;
      const length = (column.ends[a] as number) - startA;
      if (length !== (column.ends[b] as number) - startB) return false;
      for (let at = 0; at < length; at += 1)
        if (bytes[startA + at] !== bytes[startB + at]) return false;
    } else if (column.numbers[a] !== column.numbers[b]) return false;
  }
  return true;
}

/**
 * Takes the batch's selected rows from position `from` on, and returns the position at which it has
 * stopped, at most `to`. It stops before a row that needs the row path, and after one that fills the page.
 */
export type PushRun = (from: number, to: number) => number;

/** The rows that a stage is given in batches. It notes what the stages need of them. */
export class BatchInput {
  readonly batch: Batch;
  /** The columns to decode. */
  readonly used = new Set<BatchColumn>();
  /** A string column for each time that the row path would count it. */
  readonly charged: BatchColumn[] = [];
  #projected: readonly BatchColumn[] | null = null;
  #reads = 0;

  constructor(batch: Batch) {
    this.batch = batch;
  }

  /** Returns null if a batch cannot hold the column, or if the stages have asked for too many. */
  column(offset: number): BatchColumn | null {
    this.#reads += 1;
    if (this.#reads > readsMax) return null;
    const column = this.#projected ? (this.#projected[offset] ?? null) : this.batch.column(offset);
    if (column !== null) this.used.add(column);
    return column;
  }

  /** Returns the column of an expression that is evaluated for every row, or null if it is no column. */
  evaluated({ column: offset }: Expression): BatchColumn | null {
    const column = offset === undefined ? null : this.column(offset);
    if (column?.isText) this.charged.push(column);
    return column;
  }

  allEvaluated(expressions: readonly Expression[]): BatchColumn[] | null {
    const columns = expressions.map((expression) => this.evaluated(expression));
    return columns.every((column) => column !== null) ? columns : null;
  }

  /** The next stages see these columns instead. */
  project(columns: readonly BatchColumn[]): void {
    this.#projected = columns;
  }
}

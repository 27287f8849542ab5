// hot path
// Runs a plan over batches of columns. The batch path takes only the rows for which nothing special
// happens. Every other row goes through the row path, in its turn: one that is set aside, starts a group,
// reaches a limit, or comes near the end of the budget. So both paths give the same results, warnings,
// errors and page boundaries.

import type { Budget } from "../budget.ts";
import type { Pairs } from "../codec/pairs.ts";
import { type Batch, BatchInput, type PushRun } from "./batch.ts";
import type { BatchColumn } from "./column.ts";
import type { BatchFilter } from "./filter.ts";

/** A row whose expressions read more bytes of strings than this goes through the row path. */
const rowWorkMax = 1024 * 1024;

/** The execution that the batch path works for. */
export interface RowPath {
  /** Returns false if the execution stops at this row. */
  pushRow(pairs: Pairs, row: number): boolean;
  /** Counts rows of the scan that the batch path has taken. */
  countBatched(rows: number): void;
  /** Returns the stages after the filter, or null if they cannot take batches. */
  runs(input: BatchInput): PushRun | null;
  readonly isPageFull: boolean;
}

export class BatchPath {
  readonly #batch: Batch;
  readonly #filter: BatchFilter | null;
  readonly #rowPath: RowPath;
  readonly #budget: Budget;
  readonly #pushRun: PushRun | null;
  /** The columns to decode for the rows that pass the filter. */
  readonly #columns: readonly BatchColumn[];
  readonly #charged: readonly BatchColumn[];
  /** With strings up to this length, a row cannot exceed its budget. */
  readonly #textBytesMax: number;
  readonly #hasWork: boolean;

  constructor(batch: Batch, filter: BatchFilter | null, rowPath: RowPath, budget: Budget) {
    this.#batch = batch;
    this.#filter = filter;
    this.#rowPath = rowPath;
    this.#budget = budget;
    const input = new BatchInput(batch);
    this.#pushRun = filter?.isComplete === false ? null : rowPath.runs(input);
    const used = this.#pushRun === null ? [] : [...input.used];
    this.#columns = used.filter((column) => !filter?.columns.includes(column));
    this.#charged = this.#pushRun === null ? [] : input.charged;
    const reads = (filter?.textReads ?? 0) + this.#charged.length;
    const room = Math.min(budget.rowBytesMax, rowWorkMax) - (filter?.literalBytes ?? 0);
    this.#hasWork = reads > 0;
    this.#textBytesMax = this.#hasWork ? Math.floor(room / reads) : rowWorkMax;
  }

  get isUseful(): boolean {
    return (this.#filter !== null || this.#pushRun !== null) && this.#textBytesMax >= 0;
  }

  /** Returns the row at which the execution has stopped, or the number of rows. */
  push(pairs: Pairs): number {
    const batch = this.#batch;
    const rowPath = this.#rowPath;
    this.#select(pairs);
    const { rows, count } = batch.selected;
    const work = this.#hasWork ? batch.workBetween(0, pairs.count) : 0;
    // `from` and `to` are the positions in the selection of the rows from `next` up to `aside`.
    for (let next = 0, aside = -1, from = 0, to = 0; next < pairs.count; next += 1) {
      if (aside < next) aside = batch.nextAside(next);
      if (next < aside && this.#budget.hasRoomFor(work)) {
        while (from < count && (rows[from] as number) < next) from += 1;
        while (to < count && (rows[to] as number) < aside) to += 1;
        const taken = this.#pushRun === null || from === to ? from : this.#pushRun(from, to);
        const isPageFull = taken > from && rowPath.isPageFull;
        const untaken = taken < to ? (rows[taken] as number) : aside;
        const end = isPageFull ? (rows[taken - 1] as number) + 1 : untaken;
        rowPath.countBatched(end - next);
        if (work > 0) this.#budget.spendOnRows(batch.workBetween(next, end));
        if (isPageFull) return end - 1;
        next = end;
      }
      if (next < pairs.count && !rowPath.pushRow(pairs, next)) return next;
    }
    return pairs.count;
  }

  /** Decodes and filters the pairs. It changes nothing but the batch. */
  #select(pairs: Pairs): void {
    const batch = this.#batch;
    const filter = this.#filter;
    batch.start(pairs);
    if (filter !== null) {
      batch.load(filter.columns, this.#textBytesMax);
      filter.apply();
    }
    if (filter === null || this.#columns.length > 0) batch.load(this.#columns, this.#textBytesMax);
    for (const column of this.#charged) batch.charge(column, batch.selected, 0);
  }
}

// Reads the pairs that a query sees, in batches. A lock blocks the query only once the scan reaches it,
// so a query that its limit ends earlier does not wait.

import {
  dataKey,
  dataRange,
  decodeDataKey,
  encodeTimestamp,
  type Key,
  type Timestamp,
  type VisibleRow,
} from "../../core/index.ts";
import type { Engine, RowPage, VisibleIterator } from "../../engine/engine.ts";
import type { KeyRange } from "../regions/region-guard.ts";
import { malformed, type ReadResult, type ReadView } from "../transactional/read-view.ts";
import { BatchReader, BatchWriter } from "./batch.ts";

export interface PairSource {
  readonly engine: Pick<Engine, "iterateVisible">;
  readonly view: ReadView;
  readonly readTs: Timestamp;
  /** In the request's order. A descending scan starts with the last. */
  readonly ranges: readonly KeyRange[];
  /** The sorted data keys that may be locked in the ranges, or null if they are unknown. */
  readonly lockedKeys: readonly Buffer[] | null;
}

export type Blocked = Extract<ReadResult, { type: "locked" }>;

export interface Batch {
  readonly bytes: Buffer;
  readonly entries: number;
  /** What follows the batch: more pairs, nothing, or a lock. */
  readonly follows: "more" | "end" | Blocked;
}

/** Batches start small, for queries with a limit, and double. A page of rows is never divided. */
const entriesFirst = 32;
const entriesMax = 1024;
const batchBytesMax = 192 * 1024;
const zero = Buffer.of(0);

export class PairReader {
  readonly #source: PairSource;
  readonly #isDescending: boolean;
  readonly #isBackground: boolean;
  readonly #steps: AsyncGenerator<void, Blocked | "end">;
  #iterator: VisibleIterator | null = null;
  #batch = new BatchWriter();
  #entriesWanted = entriesFirst;

  /** With `isBackground`, the engine scans long ranges on its own threads. */
  constructor(
    source: PairSource,
    how: { readonly isDescending: boolean; readonly isBackground: boolean },
  ) {
    this.#source = source;
    this.#isDescending = how.isDescending;
    this.#isBackground = how.isBackground;
    this.#steps = this.#readRanges();
  }

  async next(): Promise<Batch> {
    const step = await this.#steps.next();
    const batch = this.#batch;
    this.#batch = new BatchWriter();
    this.#entriesWanted = Math.min(2 * this.#entriesWanted, entriesMax);
    return {
      bytes: batch.finish(),
      entries: batch.entries,
      follows: step.done ? step.value : "more",
    };
  }

  close(): void {
    this.#iterator?.close();
  }

  get #isFull(): boolean {
    return this.#batch.entries >= this.#entriesWanted || this.#batch.length >= batchBytesMax;
  }

  /** This and the generators that it calls pause whenever the batch is full. */
  async *#readRanges(): AsyncGenerator<void, Blocked | "end"> {
    const { ranges } = this.#source;
    for (const range of this.#isDescending ? ranges.toReversed() : ranges) {
      let rest = range;
      for (
        let lock = await this.#firstLock(rest);
        lock !== null;
        lock = await this.#firstLock(rest)
      ) {
        const key = lock.type === "row" ? lock.row.key : lock.key;
        yield* this.#readCommitted(this.#before(rest, key));
        if (lock.type === "locked") return lock;
        yield* this.#addRows(lock.type === "row" ? [lock.row] : []);
        rest = this.#after(rest, key);
      }
      yield* this.#readCommitted(rest);
      this.#batch.endRange();
      if (this.#isFull) yield;
    }
    return "end";
  }

  async #firstLock(range: KeyRange): Promise<ReadResult | null> {
    const keys = this.#source.lockedKeys;
    if (keys?.length === 0 || isEmpty(range)) return null;
    const { view } = this.#source;
    const bounds = dataRange(range.start, range.end);
    if (keys === null) return view.firstLock({ ...bounds, reverse: this.#isDescending });
    const inside = keys.slice(countBelow(keys, bounds.lower), countBelow(keys, bounds.upper));
    for (const locked of this.#isDescending ? inside.reverse() : inside) {
      const key = decodeDataKey(locked);
      if (!key.ok) throw malformed(locked);
      const result = await view.lockOf(key.value);
      if (result !== null) return result;
    }
    return null;
  }

  async *#readCommitted(range: KeyRange): AsyncGenerator<void> {
    if (isEmpty(range)) return;
    const iterator = this.#isDescending ? null : this.#aim(range);
    if (iterator === null) return yield* this.#readByRow(range);
    // Changing threads costs more than reading a short range.
    for (let rows = 0; ; ) {
      const page = await iterator.nextPage(this.#isBackground && rows >= entriesMax);
      if (page === null) return;
      rows += page.rows;
      if (page.hasLongValues) yield* this.#addRows(rowsOf(page));
      else this.#batch.addPage(page);
      if (this.#isFull) yield;
    }
  }

  /** Returns null if the engine has no scan of its own. */
  #aim({ start, end }: KeyRange): VisibleIterator | null {
    const { engine, readTs, view } = this.#source;
    const options = {
      ...dataRange(start, end),
      readTs: encodeTimestamp(readTs),
      keysOnly: false,
      rowsWanted: Number.POSITIVE_INFINITY,
    };
    this.#iterator?.aim(options);
    this.#iterator ??= engine.iterateVisible?.(options, view.snapshot) ?? null;
    return this.#iterator;
  }

  async *#readByRow(range: KeyRange): AsyncGenerator<void> {
    for (let rest = range; !isEmpty(rest); ) {
      const scan = { limit: this.#entriesWanted, reverse: this.#isDescending, keysOnly: false };
      const rows = await this.#source.view.committedRows({
        ...dataRange(rest.start, rest.end),
        ...scan,
      });
      yield* this.#addRows(rows);
      const last = rows[scan.limit - 1];
      if (last === undefined) return;
      rest = this.#after(rest, last.key);
    }
  }

  async *#addRows(rows: readonly VisibleRow[]): AsyncGenerator<void> {
    const { view } = this.#source;
    for (const row of rows) {
      // A long value may have megabytes, and its size is unknown until it is read.
      this.#batch.add(row.key, row.value ?? (await view.value(row)));
      if (this.#isFull) yield;
    }
  }

  /** Returns the part of the range that the scan passes before the key. */
  #before({ start, end }: KeyRange, key: Key): KeyRange {
    return this.#isDescending ? { start: keyAfter(key), end } : { start, end: key };
  }

  #after({ start, end }: KeyRange, key: Key): KeyRange {
    return this.#isDescending ? { start, end: key } : { start: keyAfter(key), end };
  }
}

export function keyAfter(key: Key): Buffer {
  return Buffer.concat([key, zero]);
}

function isEmpty({ start, end }: KeyRange): boolean {
  return end !== null && Buffer.compare(start, end) >= 0;
}

/** The rows are views of the page. */
function rowsOf(page: RowPage): VisibleRow[] {
  const rows: VisibleRow[] = [];
  for (const reader = new BatchReader(page.bytes); reader.next(); ) {
    const { key, value } = reader;
    rows.push(
      reader.isLong
        ? { key, value: null, valueKey: Buffer.concat([dataKey(key), value]) }
        : { key, value, valueKey: null },
    );
  }
  return rows;
}

function countBelow(sorted: readonly Buffer[], bound: Buffer): number {
  let low = 0;
  for (let high = sorted.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (bound.compare(sorted[middle] as Buffer) > 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

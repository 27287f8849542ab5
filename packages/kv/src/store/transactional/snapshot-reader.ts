// Reads the rows that a transaction sees in one snapshot, in pages. Gets, batch gets, scans and the
// coprocessor all read through it. It needs only a view, a clock and plain data, so any thread can run it.
//
// It reads a page of committed rows first, and then looks for locks among the keys that the page covers.
// So a lock costs nothing, and blocks nothing, until the read reaches it.
// hot path

import type { Clock } from "@sampan/env";
import {
  blocksRead,
  type DataRange,
  dataKey,
  dataRange,
  decodeDataKey,
  type Key,
  type Lock,
  type Timestamp,
  timestampBytes,
  versionKey,
} from "../../core/index.ts";
import type {
  EngineIterator,
  IterateOptions,
  Maybe,
  ReadRange,
  RowPage,
  VisiblePage,
  VisibleRead,
} from "../../engine/engine.ts";
import { andThen, runSteps, type Steps, wait } from "../../engine/maybe.ts";
import { PageReader, PageWriter } from "../../engine/row-page.ts";
import { claimPage, freeMemory } from "./page-memory.ts";
import { readLock } from "./record-reader.ts";
import { keyOf, type NameRuns, namesWithin } from "./sorted-names.ts";
import { malformed, missingValue, walkLocks } from "./stored-rows.ts";

/** The reads of one snapshot. The methods are those of `Engine`. */
export interface SnapshotView {
  readVisible(read: VisibleRead, memory: Buffer): Maybe<VisiblePage>;
  get(family: "lock" | "default", key: Uint8Array): Maybe<Buffer | null>;
  /** Only for the lock CF, and only if `lockedKeys` is null. */
  iterate(family: "lock", options: Omit<IterateOptions, "snapshot">): EngineIterator;
}

/** What a read needs to know about locks. It can be cloned to another thread. */
export interface ReadLocks {
  /**
   * The names of the data keys that may be locked in the read's ranges, as of the snapshot. With null,
   * the reader searches the lock CF. It is empty for a read that ignores locks.
   */
  readonly lockedKeys: NameRuns | null;
  /** The transactions whose locks the client says to ignore. */
  readonly resolvedLocks: readonly Timestamp[];
  /** The transactions whose locks the client says to read as committed. */
  readonly committedLocks: readonly Timestamp[];
}

/** It can be cloned to another thread. The first fields are as in `VisibleRead`. */
export interface SnapshotRead {
  readonly readTs: Timestamp;
  readonly ranges: readonly ReadRange[];
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly withCommitTs: boolean;
  readonly locks: ReadLocks;
}

export interface Blocked {
  readonly type: "locked";
  readonly key: Key;
  readonly lock: Lock;
}

/** The caller owns the bytes. A batch may be empty. */
export interface Batch extends RowPage {
  /** What follows the batch: more entries, nothing, or a lock. The read can go on after a lock. */
  readonly follows: "more" | "end" | Blocked;
}

/** The part of a page that has not been returned yet. */
interface Unchecked {
  bytes: Buffer;
  entries: number;
  /** The keys that the page covers. The entries start in `spans[index]`. Null is a used-up key. */
  readonly spans: (ReadRange | null)[];
  index: number;
}

/** A lock that the read cannot ignore, in `Unchecked.spans[index]`. */
interface FoundLock {
  readonly index: number;
  readonly key: Key;
  readonly lock: Lock;
}

/** A read lets other work run after this many lookups of locks. */
export const lookupsPerTurn = 1024;
/** A page with less than this, and a quarter of its entries, has run out of time or of cached data. */
const sparseBytesMax = 64 * 1024;
const rangesPerPageMin = 16;
const noBytes = Buffer.alloc(0);
const zero = Buffer.of(0);

/** It holds no resource, so it needs no closing. */
export class SnapshotReader {
  readonly #view: SnapshotView;
  readonly #clock: Clock;
  readonly #read: SnapshotRead;
  /** The first range that the engine has not finished, and what is left of it if it has begun. */
  #index = 0;
  #rest: ReadRange | null = null;
  /** Passing a range to the engine has a cost, so it gets about as many as it can finish. */
  #rangesPerPage = Number.POSITIVE_INFINITY;
  #unchecked: Unchecked | null = null;
  #lookups = 0;
  /** The page after a sparse one is read on another thread, so that few rows never cost much time here. */
  #wasSparse = false;

  constructor(view: SnapshotView, clock: Clock, read: SnapshotRead) {
    this.#view = view;
    this.#clock = clock;
    this.#read = read;
  }

  /**
   * Returns the next batch, without a promise if it is cached. It usually has at most `entriesMax`
   * entries and the end of a range, but a caller with a limit must count the rows itself.
   */
  next(entriesMax: number, isBackground: boolean): Maybe<Batch> {
    if (this.#lookups >= lookupsPerTurn) {
      return this.#pause().then(() => this.next(entriesMax, isBackground));
    }
    if (this.#unchecked !== null) return this.#checkLocks(this.#unchecked);
    const { readTs, reverse, keysOnly, withCommitTs } = this.#read;
    const count = Math.min(entriesMax, this.#rangesPerPage);
    const ranges = this.#read.ranges.slice(this.#index, this.#index + count);
    if (ranges.length === 0) return { bytes: noBytes, entries: 0, follows: "end" };
    if (this.#rest !== null) ranges[0] = this.#rest;
    const read: VisibleRead = {
      readTs,
      ranges,
      reverse,
      keysOnly,
      withCommitTs,
      entriesMax,
      isBackground: isBackground || this.#wasSparse,
    };
    const page = this.#view.readVisible(read, freeMemory());
    if (page instanceof Promise) return page.then((late) => this.#accept(late, read));
    claimPage(page.bytes);
    return this.#accept(page, read);
  }

  #pause(): Promise<void> {
    this.#lookups = 0;
    return this.#clock.sleep(0);
  }

  #accept(page: VisiblePage, { ranges, entriesMax }: VisibleRead): Maybe<Batch> {
    const { bytes, entries, rangesDone } = page;
    const { locks, reverse } = this.#read;
    const begun = ranges[rangesDone];
    const passed = page.passed === null ? null : Buffer.from(page.passed);
    this.#index += rangesDone;
    this.#rest = passed === null || begun === undefined ? null : beyond(begun, passed, reverse);
    this.#rangesPerPage = Math.max(rangesPerPageMin, 4 * rangesDone);
    this.#wasSparse =
      begun !== undefined && 4 * entries < entriesMax && bytes.length < sparseBytesMax;
    if (locks.lockedKeys?.length === 0) return { bytes, entries, follows: this.#follows() };
    const spans: (ReadRange | null)[] = ranges.slice(0, rangesDone);
    if (passed !== null && begun !== undefined) spans.push(through(begun, passed, reverse));
    this.#unchecked = { bytes, entries, spans, index: 0 };
    return this.#checkLocks(this.#unchecked);
  }

  #follows(): "more" | "end" {
    return this.#index < this.#read.ranges.length ? "more" : "end";
  }

  #checkLocks(page: Unchecked): Maybe<Batch> {
    const { lockedKeys } = this.#read.locks;
    const found =
      lockedKeys === null ? this.#searchLocks(page) : runSteps(this.#lookUpLocks(page, lockedKeys));
    return andThen(found, (lock) => this.#upTo(page, lock));
  }

  /** Returns the first lock in the page's spans that the read cannot ignore. */
  *#lookUpLocks(page: Unchecked, lockedKeys: NameRuns): Steps<FoundLock | null> {
    for (let index = page.index; index < page.spans.length; index++) {
      const span = page.spans[index] ?? null;
      if (span === null) continue;
      for (const locked of namesWithin(lockedKeys, boundsOf(span), this.#read.reverse)) {
        if (this.#lookups >= lookupsPerTurn) yield this.#pause();
        this.#lookups += 1;
        const name = keyOf(locked);
        const lock = readLock(yield* wait(this.#view.get("lock", name)));
        if (lock === null) continue;
        const key = decodeDataKey(name);
        if (!key.ok) throw malformed(name);
        if (!this.#ignores(key.value, lock)) return { index, key: key.value, lock };
      }
    }
    return null;
  }

  /** Like `#lookUpLocks`, if the locked keys are unknown. */
  async #searchLocks(page: Unchecked): Promise<FoundLock | null> {
    let found: FoundLock | null = null;
    const parts = { engine: this.#view, clock: this.#clock };
    for (let index = page.index; index < page.spans.length && found === null; index++) {
      const span = page.spans[index] ?? null;
      if (span === null) continue;
      const bounds = boundsOf(span);
      if (bounds.lower.compare(bounds.upper) >= 0) continue;
      this.#lookups += 1;
      const range = { ...bounds, reverse: this.#read.reverse, snapshot: null };
      await walkLocks(parts, range, ({ key, lock }) => {
        if (!this.#ignores(key, lock)) found = { index, key, lock };
        return found === null;
      });
    }
    return found;
  }

  #ignores(key: Key, lock: Lock): boolean {
    const { locks, readTs } = this.#read;
    return !blocksRead(lock, key, readTs) || locks.resolvedLocks.includes(lock.startTs);
  }

  /** Returns the entries before the lock, and what the lock means in place of its key's row. */
  #upTo(page: Unchecked, found: FoundLock | null): Maybe<Batch> {
    if (found === null) {
      this.#unchecked = null;
      return { bytes: page.bytes, entries: page.entries, follows: this.#follows() };
    }
    const { key, lock } = found;
    const { bytes, entries } = cutBefore(page, found, this.#read.reverse);
    if (!this.#read.locks.committedLocks.includes(lock.startTs)) {
      return { bytes, entries, follows: { type: "locked", key, lock } };
    }
    if (lock.type === "delete") return { bytes, entries, follows: "more" };
    const valueKey = versionKey(key, lock.startTs);
    const withRow = (value: Uint8Array | null): Batch => {
      if (value === null) throw missingValue(valueKey);
      const batch = new PageWriter();
      batch.addPage({ bytes, entries });
      // The commit timestamp is not known here.
      batch.add(key, this.#read.withCommitTs ? Buffer.concat([value, noCommitTs]) : value);
      return { bytes: batch.finish(), entries: batch.entries, follows: "more" };
    };
    if (this.#read.keysOnly) return withRow(noBytes);
    if (lock.shortValue !== null) return withRow(lock.shortValue);
    return andThen(this.#view.get("default", valueKey), withRow);
  }
}

const noCommitTs = Buffer.alloc(timestampBytes);

/** Removes the entries before the lock from the page and returns them. Drops the row of its key. */
function cutBefore(page: Unchecked, { index, key }: FoundLock, reverse: boolean): RowPage {
  const reader = new PageReader(page.bytes);
  let [entries, end, order] = [0, 0, -1];
  for (; reader.next(); entries++, end = reader.entryEnd) {
    if (page.index < index) {
      if (reader.isEndOfRange) page.index += 1;
      continue;
    }
    order = reader.isEndOfRange ? 1 : (reverse ? -1 : 1) * reader.key.compare(key);
    if (order >= 0) break;
  }
  const bytes = page.bytes.subarray(0, end);
  page.bytes = page.bytes.subarray(order === 0 ? reader.entryEnd : end);
  page.entries -= order === 0 ? entries + 1 : entries;
  page.spans[index] = beyond(page.spans[index] as ReadRange, key, reverse);
  return { bytes, entries };
}

/** Returns the part of the range that a scan reaches after the key. */
function beyond(range: ReadRange, key: Key, reverse: boolean): ReadRange | null {
  if (range instanceof Uint8Array) return null;
  return reverse ? { start: range.start, end: key } : { start: keyAfter(key), end: range.end };
}

/** Returns the rest of the range, which includes the key. */
function through(range: ReadRange, key: Key, reverse: boolean): ReadRange {
  if (range instanceof Uint8Array) return range;
  return reverse ? { start: key, end: range.end } : { start: range.start, end: keyAfter(key) };
}

export function keyAfter(key: Key): Buffer {
  return Buffer.concat([key, zero]);
}

export function boundsOf(range: ReadRange): DataRange {
  if (!(range instanceof Uint8Array)) return dataRange(range.start, range.end);
  return { lower: dataKey(range), upper: dataKey(keyAfter(range)) };
}

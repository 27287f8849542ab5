// A cursor that iterates over a page of rows and fetches the next page from the addon.

import type { CreateError } from "./error.ts";
import type { CursorHandle, Native } from "./native.ts";
import { fillingFor, fillings, type Page, type PagePool } from "./pages.ts";
import type { PendingReads } from "./pending-reads.ts";

const rowHeaderBytes = 8;
/** The header of a page of joined keys. */
const countBytes = 4;
/** The header of a page of counted keys. */
const countedHeaderBytes = 8;
/** Flags for why a counted key was returned (native/cursor.h). */
const wantedKey = 1;
const markKey = 2;
/** The flag in a value's length that marks a long value (native/cursor.h). */
const longValue = 0x8000_0000;
const rowsAheadMin = 64;

export interface RowPage {
  readonly bytes: Buffer;
  readonly entries: number;
}

/** Rows as Latin-1 strings, in three parallel arrays. */
export interface Latin1Rows {
  readonly keys: string[];
  readonly values: string[];
  /** See `Cursor.isLong`. */
  readonly longs: boolean[];
}

/** How keys are joined into one string. `separator` must be ASCII. */
export interface Joining {
  /** The number of bytes to remove from the start of each key. */
  readonly skip: number;
  /** The number of bytes to remove from the end of each key. */
  readonly drop: number;
  readonly separator: string;
}

/** Keys joined into one Latin-1 string, and their number. */
export interface JoinedKeys {
  text: string;
  count: number;
}

/** Which keys are counted, and which are returned: `limit` keys after the first `skip`. */
export interface Counting {
  readonly skip: number;
  readonly limit: number;
  /** A key must contain this after its first `partFrom` bytes. Empty matches all keys. */
  readonly keyPart: Uint8Array;
  readonly partFrom: number;
  /** A value must start with this. A long value matches only if this is empty. */
  readonly valueStart: Uint8Array;
  /** Keys number 0, `markEvery` and so on are also returned, as marks. 0 disables marks. */
  readonly markEvery: number;
  /** Stops counting after the last requested key. */
  readonly endsWithPage: boolean;
}

/** The requested keys and marks, and the number of matching keys so far. */
export interface CountedKeys {
  total: number;
  readonly keys: Buffer[];
  readonly marks: Buffer[];
}

/** The target of an MVCC scan over TiKV's write records. The fields are as in `IterateOptions`. */
export interface Aim {
  readonly lower: Uint8Array;
  readonly upper: Uint8Array;
  readonly readTs: Uint8Array;
  readonly keysOnly: boolean;
  readonly rowsWanted: number;
  /** If set, read the rows with `nextJoined`. */
  readonly joining?: Joining;
  /** If set, read the rows with `nextCounted`. Cannot be combined with `joining`. */
  readonly counting?: Counting;
}

export interface CursorDependencies {
  readonly native: Native;
  readonly pages: PagePool;
  readonly reads: PendingReads;
  readonly createError: CreateError;
  /** This reference keeps the database from being garbage-collected, and so closed, during use. */
  readonly database: { readonly isClosed: boolean };
}

/**
 * An iterator that starts before its first row. `key` and `value` are views into a buffer that the
 * following `next`, `seek` or `close` overwrites, so copy them to retain them.
 *
 * A cursor that is not closed releases its resources when it is garbage-collected.
 */
// hot path
export class Cursor {
  readonly #deps: CursorDependencies;
  readonly #handle: CursorHandle;
  #page: Page;
  /** The end of the page's rows. Those before `#next` have been consumed. */
  #filled = 0;
  #next = 0;
  #keyStart = 0;
  #valueStart = 0;
  #valueEnd = 0;
  #isLong = false;
  #joining: Joining | null = null;
  #isCounting = false;
  /** After its first page, a count continues on a read thread. */
  #hasCounted = false;
  /** The index in `fillings` of the next fill. */
  #filling: number;
  #rowsWanted: number;
  /** The number of rows returned since the last seek. */
  #rowsRead = 0;
  #state: "open" | "waiting" | "ended" | "closed" = "open";

  /** @internal Use `Database.iterate`. */
  constructor(deps: CursorDependencies, handle: CursorHandle, rowsWanted: number | null) {
    this.#deps = deps;
    this.#handle = handle;
    this.#rowsWanted = rowsWanted ?? Number.POSITIVE_INFINITY;
    this.#filling = rowsWanted === null ? 0 : fillingFor(rowsWanted);
    this.#page = deps.pages.take((fillings[this.#filling] ?? fillings[0]).pageBytes);
  }

  /**
   * Advances to the next row in the cursor's direction, or returns false at the end. Returns a
   * promise if it must read the disk; until that settles, only `close` may be called.
   *
   * @throws `closed`; `invalid` while a promise is pending; `io` and `corrupt`, which may be
   * retried.
   */
  next(): boolean | Promise<boolean> {
    // After the database is closed, do not return rows even from a filled page.
    if (this.#next < this.#filled && !this.#deps.database.isClosed) return this.#step();
    if (this.#state === "ended") return false;
    this.#checkOpen();
    return this.#fill();
  }

  /**
   * Like `next`, but appends all remaining rows of the page, at least one, as slices of one string.
   * Returns false and appends nothing at the end. `key` and `value` are invalid afterwards.
   */
  nextLatin1(rows: Latin1Rows): boolean | Promise<boolean> {
    const more = this.next();
    if (typeof more === "boolean") return more && this.#appendLatin1(rows);
    return more.then((isRow) => isRow && this.#appendLatin1(rows));
  }

  /**
   * Returns the next rows, between one and `rowsMax`, in the format of native/cursor.h, or null at the end.
   * The following call overwrites them. A cursor that is read this way must not be read with `next`.
   */
  nextPage(rowsMax: number): RowPage | null | Promise<RowPage | null> {
    if (this.#state === "ended") return null;
    this.#checkOpen();
    this.#rowsWanted = rowsMax;
    this.#filling = fillingFor(rowsMax);
    const more = this.#fill();
    if (typeof more === "boolean") return more ? this.#takePage() : null;
    return more.then((isRow) => (isRow ? this.#takePage() : null));
  }

  /** Like `nextLatin1`, but appends the joined keys of a cursor that was aimed with `joining`. */
  nextJoined(joined: JoinedKeys): boolean | Promise<boolean> {
    if (this.#state === "ended") return false;
    this.#checkOpen();
    const more = this.#fill();
    if (typeof more === "boolean") return more && this.#appendJoined(joined);
    return more.then((isRow) => isRow && this.#appendJoined(joined));
  }

  /**
   * Continues a count, briefly on this thread and then on a read thread, and appends the requested
   * keys. Returns false and adds nothing at the end. Requires a cursor aimed with `counting`.
   */
  nextCounted(counted: CountedKeys): boolean | Promise<boolean> {
    if (this.#state === "ended") return false;
    this.#checkOpen();
    const more = this.#fill();
    this.#hasCounted = true;
    if (typeof more === "boolean") return more && this.#appendCounted(counted);
    return more.then((isPage) => isPage && this.#appendCounted(counted));
  }

  /**
   * Restarts the cursor on a new range and timestamp, with the same snapshot. This is much cheaper
   * than a new cursor. Requires a cursor that was opened with `readTs` and `upper`.
   */
  aim({ lower, upper, readTs, keysOnly, rowsWanted, joining, counting }: Aim): void {
    this.#checkOpen();
    this.#deps.native.aimCursor(
      this.#handle,
      lower,
      upper,
      keysOnly,
      readTs,
      joining?.skip ?? 0,
      joining?.drop ?? 0,
      joining?.separator ?? null,
    );
    if (counting !== undefined) {
      this.#deps.native.countCursor(
        this.#handle,
        counting.skip,
        counting.limit,
        counting.keyPart,
        counting.partFrom,
        counting.valueStart,
        counting.markEvery,
        counting.endsWithPage,
      );
    }
    this.#joining = joining ?? null;
    this.#isCounting = counting !== undefined;
    this.#hasCounted = false;
    this.#state = "open";
    this.#filled = 0;
    this.#next = 0;
    this.#rowsWanted = rowsWanted;
    this.#filling = fillingFor(rowsWanted);
  }

  /** Seeks so that `next` moves to the first row at or beyond `key` in the cursor's direction. */
  seek(key: Uint8Array): void {
    this.#checkOpen();
    this.#deps.native.seekCursor(this.#handle, key);
    this.#state = "open";
    this.#filled = 0;
    this.#next = 0;
    this.#filling = 0;
    this.#rowsRead = 0;
  }

  get key(): Buffer {
    return this.#page.buffer.subarray(this.#keyStart, this.#valueStart);
  }

  get value(): Buffer {
    return this.#page.buffer.subarray(this.#valueStart, this.#valueEnd);
  }

  /** Returns a copy of `key`. */
  copyKey(): Buffer {
    return this.#copy(this.#keyStart, this.#valueStart);
  }

  /** Returns a copy of `value`. */
  copyValue(): Buffer {
    return this.#copy(this.#valueStart, this.#valueEnd);
  }

  // Avoids an intermediate view, since this runs for every row of a scan.
  #copy(start: number, end: number): Buffer {
    const copy = Buffer.allocUnsafe(end - start);
    this.#page.buffer.copy(copy, 0, start, end);
    return copy;
  }

  /**
   * In an MVCC scan: true if `value` is only the suffix of its key in the default column family.
   */
  get isLong(): boolean {
    return this.#isLong;
  }

  /** Releases the cursor. Idempotent. A pending `next` fails with `closed`. */
  close(): void {
    if (this.#state === "closed") return;
    // A thread may be filling the page; in that case leave it to the garbage collector.
    if (this.#state !== "waiting") this.#deps.pages.give(this.#page);
    this.#deps.native.closeCursor(this.#handle);
    this.#state = "closed";
    this.#filled = 0;
    this.#next = 0;
  }

  #step(): true {
    this.#rowsWanted -= 1;
    this.#rowsRead += 1;
    const { words } = this.#page;
    const word = this.#next >>> 2;
    this.#keyStart = this.#next + rowHeaderBytes;
    this.#valueStart = this.#keyStart + (words[word] ?? 0);
    const length = words[word + 1] ?? 0;
    this.#isLong = length >= longValue;
    this.#valueEnd = this.#valueStart + (this.#isLong ? length - longValue : length);
    this.#next = (this.#valueEnd + 3) & ~3;
    return true;
  }

  #takePage(): RowPage {
    let entries = 1;
    for (; this.#next < this.#filled; entries++) this.#step();
    return { bytes: this.#page.buffer.subarray(0, this.#filled), entries };
  }

  /** Appends the current row and the rest of its page. */
  #appendLatin1({ keys, values, longs }: Latin1Rows): true {
    const text = this.#page.buffer.toString("latin1", this.#keyStart, this.#filled);
    const origin = this.#keyStart;
    for (;;) {
      const valueStart = this.#valueStart - origin;
      keys.push(text.slice(this.#keyStart - origin, valueStart));
      values.push(text.slice(valueStart, this.#valueEnd - origin));
      longs.push(this.#isLong);
      if (this.#next >= this.#filled) return true;
      this.#step();
    }
  }

  /** Appends all keys of the page. */
  #appendJoined(joined: JoinedKeys): true {
    const { buffer, words } = this.#page;
    const count = words[0] ?? 0;
    const text = buffer.toString("latin1", countBytes, this.#filled);
    joined.text = joined.count === 0 ? text : joined.text + this.#joining?.separator + text;
    joined.count += count;
    this.#rowsWanted -= count;
    this.#next = this.#filled;
    return true;
  }

  /** Appends the page's keys. Its header has the count so far and whether the range has ended. */
  #appendCounted(counted: CountedKeys): true {
    const { words } = this.#page;
    this.#next = countedHeaderBytes;
    while (this.#next < this.#filled) {
      this.#step();
      const use = this.#page.buffer[this.#valueStart] ?? 0;
      if ((use & wantedKey) !== 0) counted.keys.push(this.copyKey());
      if ((use & markKey) !== 0) counted.marks.push(this.copyKey());
    }
    counted.total = words[0] ?? 0;
    if (words[1] === 1) this.#state = "ended";
    return true;
  }

  #checkOpen(): void {
    const { createError, database } = this.#deps;
    if (database.isClosed) throw createError("closed", "the database is closed");
    if (this.#state === "closed") throw createError("closed", "the cursor is closed");
    if (this.#state === "waiting")
      throw createError("invalid", "the cursor has a read in progress");
  }

  #fill(): boolean | Promise<boolean> {
    const { rowsMax: most, pageBytes } = fillings[this.#filling] ?? fillings[0];
    const rowsMax = Math.max(1, Math.min(most, this.#rowsAhead()));
    this.#reserve(pageBytes);
    if (this.#hasCounted) return this.#fillFromDisk(rowsMax);
    const filled = this.#deps.native.fillCached(this.#handle, this.#page.buffer, rowsMax);
    return filled === undefined ? this.#fillFromDisk(rowsMax) : this.#accept(filled);
  }

  /** A scan of unknown length reads ahead as far as it has come, so at most half is wasted. */
  #rowsAhead(): number {
    const isUnknown = this.#rowsWanted === Number.POSITIVE_INFINITY && !this.#isPaged();
    return isUnknown ? Math.max(rowsAheadMin, this.#rowsRead) : this.#rowsWanted;
  }

  /** True if the caller takes whole pages instead of rows. */
  #isPaged(): boolean {
    return this.#joining !== null || this.#isCounting;
  }

  async #fillFromDisk(rowsMax: number): Promise<boolean> {
    this.#state = "waiting";
    try {
      const { native, reads } = this.#deps;
      const filled = await reads.track(native.fill(this.#handle, this.#page.buffer, rowsMax));
      if (this.#isClosed()) throw this.#deps.createError("closed", "the cursor was closed");
      this.#state = "open";
      return this.#accept(filled);
    } finally {
      if (this.#state === "waiting") this.#state = "open";
    }
  }

  #isClosed(): boolean {
    return this.#state === "closed";
  }

  /** For the encoding of `filled`, see FilledNumber in native/cursor_calls.cc. */
  #accept(filled: number): boolean | Promise<boolean> {
    if (filled < 0) {
      this.#reserve(-filled);
      return this.#fill();
    }
    this.#filled = filled;
    this.#next = 0;
    if (filled === 0) {
      this.#state = "ended";
      return false;
    }
    if (this.#filling < fillings.length - 1) this.#filling += 1;
    return this.#isPaged() || this.#step();
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#page.buffer.length) return;
    this.#deps.pages.give(this.#page);
    this.#page = this.#deps.pages.take(bytes);
  }
}

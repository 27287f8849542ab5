// Snapshot reads: the rows that are visible at a timestamp, and the locks that block the read.

import { type Clock, IoError } from "@sampan/env";
import {
  BackwardScan,
  blocksRead,
  type DataRange,
  dataKey,
  decodeDataKey,
  decodeVersionKey,
  ForwardScan,
  type Key,
  type Lock,
  PointGet,
  type Timestamp,
  type VisibleRow,
  versionKey,
} from "../../core/index.ts";
import type { EngineReader, EngineSnapshot } from "../../engine/engine.ts";
import { type Context, IsolationLevel } from "../../proto/kvrpcpb.ts";
import type { HeldLocks } from "./held-locks.ts";
import type { KeyLock } from "./read-times.ts";
import { readLock } from "./record-reader.ts";
import { walkRows } from "./row-walk.ts";

export type ReadResult =
  | { readonly type: "row"; readonly row: VisibleRow; readonly commitTs: Timestamp }
  | { readonly type: "locked"; readonly key: Key; readonly lock: Lock }
  /** The key has no value, or a lock that the client lists as committed deletes it. */
  | { readonly type: "none"; readonly key: Key };

export interface ViewScan extends DataRange {
  readonly limit: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
}

export class ReadView {
  readonly #parts: { readonly engine: EngineReader; readonly clock: Clock };
  readonly #snapshot: EngineSnapshot;
  /** False if the snapshot contains no locks. */
  readonly #hasLocks: boolean;
  readonly #readTs: Timestamp;
  readonly #context: Context | null;

  constructor(
    parts: { readonly engine: EngineReader; readonly clock: Clock; readonly locks: HeldLocks },
    read: { readonly readTs: Timestamp; readonly context: Context | null },
  ) {
    this.#parts = parts;
    this.#snapshot = parts.engine.snapshot();
    this.#hasLocks = !parts.locks.areNone;
    this.#readTs = read.readTs;
    this.#context = read.context;
  }

  get snapshot(): EngineSnapshot {
    return this.#snapshot;
  }

  release(): void {
    this.#snapshot.release();
  }

  async get(key: Key): Promise<ReadResult> {
    const locked = this.#hasLocks ? await this.lockOf(key) : null;
    if (locked !== null) return locked;
    const read = new PointGet(key, this.#readTs, {});
    let result: ReadResult = { type: "none", key };
    const { lower, upper } = read.range;
    const snapshot = this.#snapshot;
    const rows = { family: "write", lower, upper, reverse: false, snapshot } as const;
    await walkRows(this.#parts, rows, (iterator) => {
      const step = read.step(iterator.value);
      if (step === "malformed") throw malformed(iterator.key);
      const version = decodeVersionKey(iterator.key);
      if (step === "row" && read.row !== null && version.ok) {
        result = { type: "row", row: read.row, commitTs: version.value.timestamp };
      }
      if (step === "next" && read.target !== null) iterator.seek(read.target);
      return step === "next";
    });
    return result;
  }

  /** Returns what the read sees because of the key's lock, or null if no lock affects it. */
  async lockOf(key: Key): Promise<ReadResult | null> {
    const lock = readLock(await this.#parts.engine.get("lock", dataKey(key), this.#snapshot));
    return lock === null ? null : this.#through(key, lock);
  }

  /** Like `lockOf`, for the first lock in scan order that affects the read. */
  async firstLock(range: DataRange & { readonly reverse: boolean }): Promise<ReadResult | null> {
    let result: ReadResult | null = null;
    await walkLocks(this.#parts, { ...range, snapshot: this.#snapshot }, ({ key, lock }) => {
      result = this.#through(key, lock);
      return result === null;
    });
    return result;
  }

  /** Returns the results in scan order. A key with a blocking lock counts as one result. */
  async scan(scan: ViewScan): Promise<ReadResult[]> {
    // A lock may delete a row and leave too few results. The scan then repeats with twice the
    // limit.
    for (let rowsWanted = scan.limit; ; ) {
      const rows = await this.committedRows({ ...scan, limit: rowsWanted });
      const isWhole = rows.length < rowsWanted;
      const locked = await this.#scanLocks(isWhole ? scan : upTo(scan, rows.at(-1)));
      const merged = merge(rows, locked, scan.reverse);
      if (isWhole || merged.length >= scan.limit) return merged.slice(0, scan.limit);
      rowsWanted *= 2;
    }
  }

  value(row: VisibleRow): Promise<Buffer> {
    return rowValue(this.#parts.engine, row, this.#snapshot);
  }

  /** Returns the values in row order. Long values are fetched in one batch. */
  async values(rows: readonly VisibleRow[]): Promise<readonly Buffer[]> {
    const keys = rows.map(({ valueKey }) => valueKey).filter((key) => key !== null);
    const found =
      keys.length === 0 ? [] : await this.#parts.engine.getMany("default", keys, this.#snapshot);
    let next = 0;
    return rows.map(({ value, valueKey }) => {
      if (valueKey === null) return value;
      const long = found[next] ?? null;
      next += 1;
      if (long === null) throw missing(valueKey);
      return long;
    });
  }

  /** Returns what the read sees because of the lock, or null if it ignores the lock. */
  #through(key: Key, lock: Lock): ReadResult | null {
    if (this.#context?.isolationLevel === IsolationLevel.rc) return null;
    if (!blocksRead(lock, key, this.#readTs)) return null;
    if (this.#context?.resolvedLocks.includes(lock.startTs) === true) return null;
    if (this.#context?.committedLocks.includes(lock.startTs) !== true) {
      return { type: "locked", key, lock };
    }
    if (lock.type === "delete") return { type: "none", key };
    const userKey = Buffer.from(key);
    const value = lock.shortValue === null ? null : Buffer.from(lock.shortValue);
    const row: VisibleRow =
      value === null
        ? { key: userKey, value, valueKey: versionKey(key, lock.startTs) }
        : { key: userKey, value, valueKey: null };
    return { type: "row", row, commitTs: 0n };
  }

  /** Like `scan`, but ignores all locks. */
  async committedRows(scan: ViewScan): Promise<VisibleRow[]> {
    const rows: VisibleRow[] = [];
    const walk = scan.reverse
      ? new BackwardScan(this.#readTs, scan)
      : new ForwardScan(this.#readTs, scan);
    const { lower, upper, reverse } = scan;
    const range = { family: "write", lower, upper, reverse, snapshot: this.#snapshot } as const;
    await walkRows(this.#parts, range, (iterator) => {
      const step = walk.step(iterator.key, iterator.value);
      if (step === "malformed") throw malformed(iterator.key);
      if (step === "row" && walk.row !== null) rows.push(walk.row);
      if (step === "seek" && walk.target !== null) iterator.seek(walk.target);
      return rows.length < scan.limit;
    });
    const isLast = walk instanceof BackwardScan && rows.length < scan.limit && walk.end();
    if (isLast && walk.row !== null) rows.push(walk.row);
    return rows;
  }

  async #scanLocks(scan: ViewScan): Promise<ReadResult[]> {
    const found: ReadResult[] = [];
    if (!this.#hasLocks) return found;
    let answers = 0;
    const range = { snapshot: this.#snapshot, ...scan };
    await walkLocks(this.#parts, range, ({ key, lock }) => {
      const result = this.#through(key, lock);
      if (result !== null) found.push(result);
      if (result !== null && result.type !== "none") answers += 1;
      return answers < scan.limit;
    });
    return found;
  }
}

/** Returns the row's value. A long value is read from the default CF. */
export async function rowValue(
  engine: EngineReader,
  { value, valueKey }: VisibleRow,
  snapshot: EngineSnapshot | null,
): Promise<Buffer> {
  if (valueKey === null) return value;
  const found = await engine.get("default", valueKey, snapshot);
  if (found === null) throw missing(valueKey);
  return found;
}

function missing(valueKey: Buffer): IoError {
  return new IoError("corrupt", `the value ${hex(valueKey)} is missing`);
}

export function walkLocks(
  parts: { readonly engine: EngineReader; readonly clock: Clock },
  range: DataRange & { readonly reverse: boolean; readonly snapshot: EngineSnapshot | null },
  visit: (found: KeyLock) => boolean,
): Promise<void> {
  const { lower, upper, reverse, snapshot } = range;
  return walkRows(parts, { family: "lock", lower, upper, reverse, snapshot }, (iterator) => {
    const key = decodeDataKey(iterator.key);
    const lock = readLock(Buffer.from(iterator.value));
    if (!key.ok || lock === null) throw malformed(iterator.key);
    return visit({ key: key.value, lock });
  });
}

/** Narrows the scan to end at the last row, inclusive. */
function upTo(scan: ViewScan, last: VisibleRow | undefined): ViewScan {
  if (last === undefined) return scan;
  const end = dataKey(last.key);
  return scan.reverse ? { ...scan, lower: end } : { ...scan, upper: Buffer.concat([end, zero]) };
}

const zero = Buffer.of(0);

/** Merges two sorted lists. The result from a key's lock replaces its row. */
function merge(
  rows: readonly VisibleRow[],
  locked: readonly ReadResult[],
  reverse: boolean,
): ReadResult[] {
  const merged: ReadResult[] = [];
  let next = 0;
  for (const result of locked) {
    const key = result.type === "row" ? result.row.key : result.key;
    for (let row = rows[next]; row !== undefined; row = rows[next]) {
      const order = reverse ? Buffer.compare(key, row.key) : Buffer.compare(row.key, key);
      if (order > 0) break;
      if (order < 0) merged.push({ type: "row", row, commitTs: 0n });
      next += 1;
    }
    if (result.type !== "none") merged.push(result);
  }
  for (const row of rows.slice(next)) merged.push({ type: "row", row, commitTs: 0n });
  return merged;
}

export function malformed(key: Buffer): IoError {
  return new IoError("corrupt", `the record ${hex(key)} is malformed`);
}

function hex(key: Buffer): string {
  return key.toString("hex");
}

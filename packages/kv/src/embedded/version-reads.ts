// Reads MVCC versions from the engine, by driving core's scans over the rows of the write CF. These
// functions are synchronous unless rows must come from disk, or there are so many that they must
// yield to the event loop.
// hot path

import { type Clock, IoError } from "@sampan/env";
import {
  BackwardScan,
  dataKey,
  dataRange,
  encodeTimestamp,
  ForwardScan,
  type Timestamp,
  type VisibleRow,
} from "../core/index.ts";
import type {
  CountedKeys,
  JoinedKeys,
  Latin1Rows,
  Maybe,
  RowReader,
  VisibleIterator,
  VisibleOptions,
} from "../engine/engine.ts";
import type { CountWalk } from "../txn/count-by-scan.ts";
import type { JoinOptions, Range, ScanOptions } from "../txn/txn.ts";
import type { Opened } from "./cached-iterator.ts";
import type { VisibleScans } from "./visible-scans.ts";

/** The rows scanned per event-loop tick, about 3 ms of work. */
export const rowsPerTick = 1000;
/** If the engine skips rows itself, they cannot be counted, so a tick is also limited by time. */
const turnMsMax = 4;
const rowsPerClockReading = 8;

const empty = Buffer.alloc(0);

/** The source of the rows, and the clock that is used to yield. */
export interface ScanDeps {
  readonly engine: RowReader;
  readonly clock: Clock;
  readonly scans: VisibleScans;
}

/** Any engine iterator. */
type Rows = Pick<VisibleIterator, "next" | "close">;

/** Returns whether the result must be awaited. */
export function isPending<T>(maybe: Maybe<T>): maybe is Promise<T> {
  return maybe instanceof Promise;
}

/** Returns up to `limit` rows of the range that are visible at `readTs`, in scan order. */
export function scanRows(
  deps: ScanDeps,
  range: Range,
  read: { readonly readTs: Timestamp; readonly options: ScanOptions },
): Maybe<VisibleRow[]> {
  const { lower, upper } = dataRange(range.start, range.end);
  if (Buffer.compare(lower, upper) >= 0) return [];
  const { limit, reverse = false, keysOnly = false } = read.options;
  const { engine, clock, scans } = deps;
  if (!reverse) {
    const readTs = encodeTimestamp(read.readTs);
    const options = { lower, upper, readTs, keysOnly, rowsWanted: limit };
    const opened = scans.take(options);
    if (opened !== null) return visibleRows(deps, opened, options);
  }
  const rows: VisibleRow[] = [];
  const take = (row: VisibleRow | null): boolean => {
    if (row !== null) rows.push(row);
    return rows.length < limit;
  };
  const iterator = engine.iterate("write", { lower, upper, reverse, snapshot: null });
  const scan = reverse
    ? new BackwardScan(read.readTs, { keysOnly })
    : new ForwardScan(read.readTs, { keysOnly });
  const visit = (): boolean => {
    const step = scan.step(iterator.key, iterator.value);
    if (step === "row") return take(scan.row);
    if (step === "seek" && scan.target !== null) iterator.seek(scan.target);
    if (step === "malformed") throw malformed(iterator.key);
    return true;
  };
  const walk = (): Maybe<void> => walkInTurns(iterator, visit, clock);
  const close = (): void => iterator.close();
  return closeAfter(close, walk, () => {
    if (scan instanceof BackwardScan && rows.length < limit && scan.end()) take(scan.row);
    return rows;
  });
}

/** Collects the rows from an engine that evaluates visibility itself. */
function visibleRows(
  { scans, clock }: ScanDeps,
  opened: Opened<VisibleIterator>,
  options: VisibleOptions,
): Maybe<VisibleRow[]> {
  const { iterator } = opened;
  const { keysOnly, rowsWanted: limit } = options;
  const rows: VisibleRow[] = [];
  const visit = (): boolean => {
    const key = iterator.copyKey();
    if (keysOnly) rows.push({ key, value: empty, valueKey: null });
    else if (!iterator.isLong) rows.push({ key, value: iterator.copyValue(), valueKey: null });
    else {
      const valueKey = Buffer.concat([dataKey(key), iterator.copyValue()]);
      rows.push({ key, value: null, valueKey });
    }
    return rows.length < limit;
  };
  return closeAfter(
    (hasFailed) => scans.give(opened, hasFailed),
    () => walkInTurns(iterator, visit, clock),
    () => rows,
  );
}

/**
 * Like a forward `scanRows`, as latin1 strings. For a row marked in `longs`, the value is the
 * suffix of its key in the default CF. Returns null if the engine has no `iterateVisible`.
 */
export function visibleLatin1(
  { scans, clock }: ScanDeps,
  range: Range,
  read: { readonly readTs: Timestamp; readonly options: ScanOptions },
): Maybe<Latin1Rows> | null {
  const rows: Latin1Rows = { keys: [], values: [], longs: [] };
  const { lower, upper } = dataRange(range.start, range.end);
  if (Buffer.compare(lower, upper) >= 0) return rows;
  const { limit, keysOnly = false } = read.options;
  const readTs = encodeTimestamp(read.readTs);
  const opened = scans.take({ lower, upper, readTs, keysOnly, rowsWanted: limit });
  if (opened === null) return null;
  const { iterator } = opened;
  const nextPage = (): Maybe<boolean> => rows.keys.length < limit && iterator.nextLatin1(rows);
  const walk = (): Maybe<void> => pagesInTurns(nextPage, clock);
  const give = (hasFailed: boolean): void => scans.give(opened, hasFailed);
  return closeAfter(give, walk, () => rows);
}

/** Returns the keys joined into one string, or null if the engine has no `iterateVisible`. */
export function visibleJoined(
  { scans, clock }: ScanDeps,
  range: Range,
  read: { readonly readTs: Timestamp; readonly options: JoinOptions },
): Maybe<JoinedKeys> | null {
  const joined: JoinedKeys = { text: "", count: 0 };
  const { lower, upper } = dataRange(range.start, range.end);
  if (Buffer.compare(lower, upper) >= 0) return joined;
  const { limit } = read.options;
  const readTs = encodeTimestamp(read.readTs);
  const joining = read.options;
  const opened = scans.take({ lower, upper, readTs, keysOnly: true, rowsWanted: limit, joining });
  if (opened === null) return null;
  const { iterator } = opened;
  const nextPage = (): Maybe<boolean> => joined.count < limit && iterator.nextJoined(joined);
  const walk = (): Maybe<void> => pagesInTurns(nextPage, clock);
  const give = (hasFailed: boolean): void => scans.give(opened, hasFailed);
  return closeAfter(give, walk, () => joined);
}

/** Returns the total and one page of keys, or null if the engine has no `iterateVisible`. */
export function visibleCount(
  { scans, clock }: ScanDeps,
  range: Range,
  read: { readonly readTs: Timestamp; readonly options: CountWalk },
): Maybe<CountedKeys> | null {
  const counted: CountedKeys = { total: 0, keys: [], marks: [] };
  const { lower, upper } = dataRange(range.start, range.end);
  if (Buffer.compare(lower, upper) >= 0) return counted;
  const { skip, limit, keyPart, valueStart = empty, markEvery, endsWithPage } = read.options;
  const opened = scans.take({
    lower,
    upper,
    readTs: encodeTimestamp(read.readTs),
    keysOnly: valueStart.length === 0,
    rowsWanted: limit,
    counting: {
      skip,
      limit,
      keyPart: keyPart?.bytes ?? empty,
      partFrom: keyPart?.from ?? 0,
      valueStart,
      markEvery,
      endsWithPage,
    },
  });
  if (opened === null) return null;
  const isOver = (): boolean => endsWithPage && counted.total >= skip + limit;
  const nextPage = (): Maybe<boolean> => !isOver() && opened.iterator.nextCounted(counted);
  const walk = (): Maybe<void> => pagesInTurns(nextPage, clock);
  return closeAfter(
    (hasFailed) => scans.give(opened, hasFailed),
    walk,
    () => counted,
  );
}

/** Reads pages and yields between ticks. A page is at most about 1 ms of work. */
function pagesInTurns(nextPage: () => Maybe<boolean>, clock: Clock): Maybe<void> {
  let more = nextPage();
  const startedMs = clock.monotonic();
  while (more === true && clock.monotonic() - startedMs <= turnMsMax) more = nextPage();
  if (more === false) return;
  const goOn = async (): Promise<void> => {
    while (await more) {
      if (!isPending(more)) await clock.sleep(0);
      more = nextPage();
    }
  };
  return goOn();
}

/** Runs `walk`, calls `close` whether or not it fails, and then returns `result()`. */
function closeAfter<T>(
  close: (hasFailed: boolean) => void,
  walk: () => Maybe<void>,
  result: () => T,
): Maybe<T> {
  const fail = (error: unknown): never => {
    close(true);
    throw error;
  };
  const end = (): T => {
    close(false);
    return result();
  };
  let walking: Maybe<void>;
  try {
    walking = walk();
  } catch (error) {
    return fail(error);
  }
  return isPending(walking) ? walking.then(end, fail) : end();
}

/** Like `walkRows`, but yields to the event loop after each tick's rows. */
function walkInTurns(iterator: Rows, visit: () => boolean, clock: Clock): Maybe<void> {
  let rowsLeft = rowsPerTick;
  let goesOn = true;
  let startedMs = clock.monotonic();
  const visitInTurn = (): boolean => {
    rowsLeft -= 1;
    goesOn = visit();
    const looksAtTime = rowsLeft % rowsPerClockReading === 0;
    if (looksAtTime && clock.monotonic() - startedMs > turnMsMax) rowsLeft = 0;
    return goesOn && rowsLeft > 0;
  };
  const isTurnOver = (): boolean => goesOn && rowsLeft === 0;
  const first = walkRows(iterator, visitInTurn);
  if (!isPending(first) && !isTurnOver()) return;
  const walkOnInTurns = async (): Promise<void> => {
    await first;
    while (isTurnOver()) {
      await clock.sleep(0);
      rowsLeft = rowsPerTick;
      startedMs = clock.monotonic();
      const turn = walkRows(iterator, visitInTurn);
      if (isPending(turn)) await turn;
    }
  };
  return walkOnInTurns();
}

/**
 * Calls `visit` for each row until it returns false. It creates no promise per row, and waits only
 * for a page of rows that comes from disk.
 */
export function walkRows(iterator: Rows, visit: () => boolean): Maybe<void> {
  for (;;) {
    const more = iterator.next();
    if (isPending(more)) return walkOn(iterator, visit, more);
    if (!more || !visit()) return;
  }
}

async function walkOn(
  iterator: Rows,
  visit: () => boolean,
  first: Promise<boolean>,
): Promise<void> {
  let more: Maybe<boolean> = first;
  for (;;) {
    const isRow = isPending(more) ? await more : more;
    if (!isRow || !visit()) return;
    more = iterator.next();
  }
}

export function malformed(key: Buffer): IoError {
  return new IoError(
    "corrupt",
    `the record ${key.toString("hex")} of the write family is malformed`,
  );
}

// The engine as transactions see it. In a cluster with both kinds of keys, raw rows can lie among the
// locks and versions. They are skipped here, and a damaged record still reaches the code that reports it.
// hot path

import { type Clock, errorCode } from "@sampan/env";
import { isRawRow } from "../../core/index.ts";
import type {
  EngineIterator,
  EngineReader,
  EngineRow,
  Family,
  Maybe,
  VisiblePage,
  VisibleRead,
} from "../../engine/engine.ts";
import { andFinally, andThen, runSteps, type Steps, wait } from "../../engine/maybe.ts";
import { PageWriter } from "../../engine/row-page.ts";
import { keyAfter } from "../transactional/snapshot-reader.ts";
import { readVisiblePage } from "../transactional/visible-pages.ts";

/** See `StoreMode`. Both can change at any time. */
export interface Mixing {
  readonly mayBeMixed: boolean;
  readonly isMixed: boolean;
}

export const unmixed: Mixing = { mayBeMixed: false, isMixed: false };

/** An iterator lets other work run after it has skipped this many rows. */
const skipsPerTick = 1_000;

/**
 * Unless the cluster may be mixed, every call goes straight to the engine.
 *
 * RocksDB's lookup of a single key ends at the first row with another prefix, which can be a raw key
 * between that key's versions. Once raw keys are known to exist, such lookups use a range instead.
 */
export function withoutRawRows(engine: EngineReader, clock: Clock, mixing: Mixing): EngineReader {
  const filters = (family: Family) =>
    mixing.mayBeMixed && (family === "lock" || family === "write");
  const reader: EngineReader = {
    snapshot: () => engine.snapshot(),
    get(family, key, snapshot) {
      const found = engine.get(family, key, snapshot);
      return filters(family) ? andThen(found, (value) => unlessRaw(family, key, value)) : found;
    },
    getMany(family, keys, snapshot, bytesMax) {
      const found = engine.getMany(family, keys, snapshot, bytesMax);
      if (!filters(family)) return found;
      return andThen(found, (all) =>
        keys.slice(0, all.length).map((key, at) => unlessRaw(family, key, all[at] ?? null)),
      );
    },
    first(family, bounds, snapshot) {
      const found = engine.first(family, bounds, snapshot);
      if (!filters(family)) return found;
      return andThen(found, (row) => {
        const isInDoubt = row === null ? mixing.isMixed : isRawRow(family, row.key, row.value);
        if (!isInDoubt) return row;
        return firstRow(reader.iterate(family, { ...bounds, reverse: false, snapshot }));
      });
    },
    iterate(family, options) {
      if (!filters(family)) return engine.iterate(family, options);
      return skipRawRows(engine.iterate(family, { ...options, keysOnly: false }), family, clock);
    },
  };
  const readVisible = engine.readVisible?.bind(engine);
  if (readVisible === undefined) return reader;
  reader.readVisible = (read, given, memory) => {
    if (!mixing.mayBeMixed) return readVisible(read, given, memory);
    const snapshot = given ?? engine.snapshot();
    const readPage = (part: VisibleRead) => readVisible(part, snapshot, memory);
    // The addon fails at a raw row, so only that page takes the slower way. Real damage fails both.
    function* steps(): Steps<VisiblePage> {
      try {
        return yield* wait(mixing.isMixed ? readKeysAsRanges(read, readPage) : readPage(read));
      } catch (error) {
        if (errorCode(error) !== "corrupt") throw error;
        return yield* wait(readVisiblePage({ engine: reader, snapshot }, read, memory.length));
      }
    }
    return andFinally(
      () => runSteps(steps()),
      () => snapshot !== given && snapshot.release(),
    );
  };
  return reader;
}

function unlessRaw(family: Family, key: Uint8Array, value: Buffer | null): Buffer | null {
  return value !== null && isRawRow(family, Buffer.from(key), value) ? null : value;
}

function firstRow(rows: EngineIterator): Maybe<EngineRow | null> {
  const copy = () => ({ key: Buffer.from(rows.key), value: Buffer.from(rows.value) });
  return andFinally(
    () => andThen(rows.next(), (isRow) => (isRow ? copy() : null)),
    () => rows.close(),
  );
}

function skipRawRows(rows: EngineIterator, family: Family, clock: Clock): EngineIterator {
  let skipped = 0;
  function* next(): Steps<boolean> {
    while (yield* wait(rows.next())) {
      if (!isRawRow(family, rows.key, rows.value)) return true;
      if (++skipped % skipsPerTick === 0) yield clock.sleep(0);
    }
    return false;
  }
  return {
    next: () => runSteps(next()),
    seek: (key) => rows.seek(key),
    close: () => rows.close(),
    get key() {
      return rows.key;
    },
    get value() {
      return rows.value;
    },
  };
}

function readKeysAsRanges(
  read: VisibleRead,
  readPage: (read: VisibleRead) => Maybe<VisiblePage>,
): Maybe<VisiblePage> {
  const ranges = read.ranges.map((range) =>
    range instanceof Uint8Array ? { start: range, end: keyAfter(range) } : range,
  );
  return andThen(readPage({ ...read, ranges }), (page): VisiblePage => {
    const { passed, rangesDone, records } = page;
    if (passed === null || !(read.ranges[rangesDone] instanceof Uint8Array)) return page;
    // A page never ends between a single key's row and the end of its range.
    const ended = new PageWriter();
    ended.addPage(page);
    ended.endRange();
    const { entries } = ended;
    return { bytes: ended.finish(), entries, records, rangesDone: rangesDone + 1, passed: null };
  });
}

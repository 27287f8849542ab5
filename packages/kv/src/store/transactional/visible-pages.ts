// `Engine.readVisible` for an engine that lacks it, such as the one in memory: core's scans over the
// engine's iterators. The RocksDB addon must return the same rows (snapshot-reader.test.ts).

import {
  BackwardScan,
  dataRange,
  decodeVersionKey,
  ForwardScan,
  PointGet,
  timestampBytes,
  type VisibleRow,
} from "../../core/index.ts";
import type {
  EngineIterator,
  EngineReader,
  EngineSnapshot,
  Maybe,
  VisiblePage,
  VisibleRead,
} from "../../engine/engine.ts";
import { runSteps, type Steps, wait } from "../../engine/maybe.ts";
import { PageWriter, pageBytesOf } from "../../engine/row-page.ts";
import { malformed, missingValue } from "./stored-rows.ts";

/** A page ends with the key at which it has examined this many records. That is about 3 ms of work. */
const recordsPerPage = 1000;

export function readVisiblePage(
  at: { readonly engine: EngineReader; readonly snapshot: EngineSnapshot },
  read: VisibleRead,
  bytesMax: number,
): Maybe<VisiblePage> {
  return runSteps(new PageFiller(at.engine, at.snapshot, read, bytesMax).fill());
}

/** The methods that return a boolean return false if the page ends before they are done. */
class PageFiller {
  readonly #engine: EngineReader;
  readonly #snapshot: EngineSnapshot;
  readonly #read: VisibleRead;
  readonly #bytesMax: number;
  readonly #page = new PageWriter();
  #records = 0;
  #passed: Buffer | null = null;

  constructor(engine: EngineReader, snapshot: EngineSnapshot, read: VisibleRead, bytesMax: number) {
    this.#engine = engine;
    this.#snapshot = snapshot;
    this.#read = read;
    this.#bytesMax = bytesMax;
  }

  *fill(): Steps<VisiblePage> {
    const page = this.#page;
    let rangesDone = 0;
    for (const range of this.#read.ranges) {
      const isDone =
        range instanceof Uint8Array
          ? yield* this.#readKey(range)
          : yield* this.#readRange(range.start, range.end);
      if (!isDone) break;
      page.endRange();
      rangesDone += 1;
      this.#passed = null;
      const isFull = page.entries >= this.#read.entriesMax || !this.#fits(0);
      if (isFull || ++this.#records >= recordsPerPage) break;
    }
    const { entries } = page;
    return {
      bytes: page.finish(),
      entries,
      records: this.#records,
      rangesDone,
      passed: this.#passed,
    };
  }

  *#readKey(key: Uint8Array): Steps<boolean> {
    const get = new PointGet(key, this.#read.readTs, this.#read);
    const rows = this.#iterate(get.range, false);
    try {
      while (yield* wait(rows.next())) {
        this.#records += 1;
        const step = get.step(rows.value);
        if (step === "malformed") throw malformed(rows.key);
        if (step === "none") break;
        if (step === "row") return yield* this.#add(get.row, commitTsOf(rows.key));
        if (get.target !== null) rows.seek(get.target);
      }
      return true;
    } finally {
      rows.close();
    }
  }

  *#readRange(start: Uint8Array, end: Uint8Array | null): Steps<boolean> {
    if (end !== null && Buffer.compare(start, end) >= 0) return true;
    const { entriesMax, readTs, reverse } = this.#read;
    const scan = new (reverse ? BackwardScan : ForwardScan)(readTs, this.#read);
    const rows = this.#iterate(dataRange(start, end), reverse);
    // The previous version, once the page has taken too long.
    let late: Buffer | null = null;
    try {
      while (yield* wait(rows.next())) {
        if (late !== null && !isSameKey(late, rows.key)) {
          const version = decodeVersionKey(late);
          if (!version.ok) throw malformed(late);
          if (yield* this.#endScan(scan)) this.#passed = version.value.key;
          return false;
        }
        if (++this.#records >= recordsPerPage) late = Buffer.from(rows.key);
        const step = scan.step(rows.key, rows.value);
        if (step === "malformed") throw malformed(rows.key);
        if (step === "seek" && scan.target !== null) rows.seek(scan.target);
        if (step !== "row") continue;
        if (!(yield* this.#addScanned(scan.row)) || this.#page.entries >= entriesMax) return false;
      }
      return yield* this.#endScan(scan);
    } finally {
      rows.close();
    }
  }

  *#endScan(scan: ForwardScan | BackwardScan): Steps<boolean> {
    return scan instanceof BackwardScan && scan.end() ? yield* this.#addScanned(scan.row) : true;
  }

  /** Core's scans do not tell a row's commit timestamp. */
  *#addScanned(row: VisibleRow | null): Steps<boolean> {
    return yield* row !== null && this.#read.withCommitTs ? this.#readKey(row.key) : this.#add(row);
  }

  *#add(row: VisibleRow | null, commitTs: Uint8Array = noBytes): Steps<boolean> {
    if (row === null) return true;
    let value = row.value;
    if (row.valueKey !== null) {
      value = yield* wait(this.#engine.get("default", row.valueKey, this.#snapshot));
    }
    if (value === null) throw missingValue(row.valueKey ?? row.key);
    if (this.#read.withCommitTs) value = Buffer.concat([value, commitTs]);
    if (this.#page.entries > 0 && !this.#fits(pageBytesOf(row.key, value))) return false;
    this.#page.add(row.key, value);
    this.#passed = row.key;
    return true;
  }

  /** The end of the range must always fit too. */
  #fits(bytes: number): boolean {
    return this.#page.length + bytes + pageBytesOf(noBytes, noBytes) <= this.#bytesMax;
  }

  #iterate({ lower, upper }: { lower: Buffer; upper: Buffer }, reverse: boolean): EngineIterator {
    return this.#engine.iterate("write", { lower, upper, reverse, snapshot: this.#snapshot });
  }
}

const noBytes = Buffer.alloc(0);

function commitTsOf(version: Buffer): Uint8Array {
  return version.subarray(-timestampBytes).map((byte) => ~byte);
}

function isSameKey(version: Buffer, other: Buffer): boolean {
  return version.subarray(0, -timestampBytes).equals(other.subarray(0, -timestampBytes));
}

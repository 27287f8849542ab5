// MVCC garbage collection for the embedded store. The safe point trails the present by the
// retention period and never passes a live reader. A pass runs only when enough has been written
// since the last one. It scans the write CF in slices with pauses, so a request waits for one slice
// at most. Deletes are not synced: if a crash undoes them, the rows are garbage again. The safe
// point is written before them, so it survives whenever any of them does.
//
// Age is measured on the process's monotonic clock, so a jump of the wall clock expires nothing.

import { type Counter, type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { dataRange, GcScan, type Timestamp } from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import { createWriteBatch } from "../engine/write-batch.ts";
import type { TimestampOracle } from "../timestamps/timestamp-oracle.ts";
import type { EngineWriter } from "./engine-writer.ts";
import type { LiveReaders } from "./live-readers.ts";
import { safePointBatch } from "./local-records.ts";
import { appendModifies } from "./modify-batch.ts";
import { type Milestone, TimestampAges } from "./timestamp-ages.ts";
import { isPending, malformed, walkRows } from "./version-reads.ts";

export interface CollectorDeps {
  readonly engine: Engine;
  readonly writer: EngineWriter;
  readonly oracle: TimestampOracle;
  readonly live: LiveReaders;
}

export interface CollectorOptions {
  /** Versions younger than this are retained. */
  readonly retentionMs: number;
  /** How often the collector checks whether a pass is worthwhile. */
  readonly intervalMs: number;
}

/** The result of one GC pass. */
export interface Collection {
  readonly safePoint: Timestamp;
  /** The number of write CF records scanned. */
  readonly rows: number;
  /** The number of records deleted from the write and default CFs. */
  readonly removed: number;
  /** False if the collector was stopped before the pass finished. */
  readonly isWhole: boolean;
}

/** A slice takes one or two milliseconds. */
export const sliceRows = 1000;
const slicePauseMs = 10;
/**
 * A pass is worthwhile after this many keys (or a tenth of the rows that the last pass scanned, if
 * that is more) or after `bytesWorthIt` bytes have been written.
 */
export const keysWorthIt = 10_000;
const rowsWorthItFraction = 0.1;
export const bytesWorthIt = 64 * 1024 * 1024;

export class Collector {
  readonly #env: Env;
  readonly #deps: CollectorDeps;
  readonly #options: CollectorOptions;
  readonly #ages: TimestampAges;
  #safePoint: Timestamp;
  /** Totals since the store was opened. */
  #keysWritten = 0;
  #bytesWritten = 0;
  /**
   * How far the last pass collected. Null before the first, when the amount of garbage is unknown.
   */
  #collected: Milestone | null = null;
  #rowsLast = 0;
  #walking: Promise<Collection> | null = null;
  #isStopped = false;
  readonly #removed: Counter;

  constructor(
    env: Env,
    deps: CollectorDeps,
    options: CollectorOptions & { readonly safePoint: Timestamp },
  ) {
    this.#env = env;
    this.#deps = deps;
    this.#options = options;
    this.#safePoint = options.safePoint;
    this.#removed = env.metrics.counter("sampan_store_collected_records_total", {
      help: "Old versions that garbage collection deleted from the embedded store.",
    });
    this.#ages = new TimestampAges(options.retentionMs);
    this.#ages.add(env.clock.monotonic(), this.#milestone());
  }

  /** Reads below it may miss versions. */
  get safePoint(): Timestamp {
    return this.#safePoint;
  }

  noteCommit(keys: number, bytes: number): void {
    this.#keysWritten += keys;
    this.#bytesWritten += bytes;
  }

  /**
   * Collects periodically until the signal is aborted, which also ends a pass after its current
   * slice. A failed pass is logged and retried later; a busy engine is not a failure. `beforeLook`
   * is called at every interval.
   */
  async run(signal: AbortSignal, beforeCheck: () => void): Promise<void> {
    while (!signal.aborted && !this.#isStopped) {
      try {
        await this.#env.clock.sleep(this.#options.intervalMs, signal);
        if (this.#isStopped) return;
        beforeCheck();
        await this.#collectIfWorthIt(signal);
      } catch (error) {
        if (signal.aborted || this.#isStopped) return;
        if (!(error instanceof IoError)) throw error;
        if (errorCode(error) === "busy") continue;
        this.#env.log.error("garbage collection failed", {
          code: errorCode(error),
          error: errorMessage(error),
        });
      }
    }
  }

  /** Advances the safe point to `target`, or as far as live readers allow, and runs one pass. */
  async collect(target: Timestamp, signal: AbortSignal | null): Promise<Collection> {
    // An earlier pass reports its failure to its own caller.
    while (this.#walking !== null) await Promise.allSettled([this.#walking]);
    this.#walking = this.#walk(this.#reachable(target), signal);
    try {
      return await this.#walking;
    } finally {
      this.#walking = null;
    }
  }

  /**
   * Ends a running pass after its current slice. The pass reports any failure to its own caller.
   */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.allSettled([this.#walking]);
  }

  async #collectIfWorthIt(signal: AbortSignal): Promise<void> {
    const nowMs = this.#env.clock.monotonic();
    this.#ages.add(nowMs, this.#milestone());
    const aged = this.#ages.aged(nowMs);
    if (aged === null || this.#deps.writer.hasFailed || !this.#isWorthIt(aged)) return;
    if (this.#reachable(aged.timestamp) <= this.#safePoint) return;
    const { rows, removed, isWhole } = await this.collect(aged.timestamp, signal);
    if (isWhole) this.#collected = aged;
    this.#env.log.debug("old versions collected", { rows, removed });
  }

  #milestone(): Milestone {
    const { last } = this.#deps.oracle;
    return { timestamp: last, keys: this.#keysWritten, bytes: this.#bytesWritten };
  }

  #isWorthIt(aged: Milestone): boolean {
    if (this.#collected === null) return true;
    const keysMin = Math.max(keysWorthIt, this.#rowsLast * rowsWorthItFraction);
    const { keys, bytes } = this.#collected;
    return aged.keys - keys >= keysMin || aged.bytes - bytes >= bytesWorthIt;
  }

  #reachable(target: Timestamp): Timestamp {
    const { live, oracle } = this.#deps;
    const oldest = live.oldestTs(this.#env.clock.monotonic()) ?? oracle.last;
    const reachable = target < oldest ? target : oldest;
    if (reachable < this.#safePoint) return this.#safePoint;
    return reachable;
  }

  async #walk(safePoint: Timestamp, signal: AbortSignal | null): Promise<Collection> {
    const isOver = (): boolean => this.#isStopped || signal?.aborted === true;
    this.#safePoint = safePoint;
    await this.#deps.writer.write(safePointBatch(safePoint), { sync: false });
    const scan = new GcScan(safePoint);
    const { lower } = dataRange(Buffer.alloc(0), null);
    let rows = 0;
    let removed = 0;
    let from: Buffer | null = lower;
    while (from !== null && !isOver()) {
      const slice: Slice = await this.#walkSlice(scan, from);
      rows += slice.rows;
      removed += await this.#remove(scan);
      from = slice.next;
      if (from !== null) await this.#env.clock.sleep(slicePauseMs);
    }
    const isWhole = from === null;
    if (isWhole) this.#rowsLast = rows;
    this.#removed.add(removed);
    return { safePoint, rows, removed, isWhole };
  }

  /** Feeds one slice of rows, starting at `from`, to the scan. */
  async #walkSlice(scan: GcScan, from: Buffer): Promise<Slice> {
    const { upper } = dataRange(Buffer.alloc(0), null);
    const bounds = { lower: from, upper, reverse: false, snapshot: null };
    const iterator = this.#deps.engine.iterate("write", bounds);
    let rows = 0;
    let next: Buffer | null = null;
    const visit = (): boolean => {
      rows += 1;
      if (scan.step(iterator.key, iterator.value) === "malformed") throw malformed(iterator.key);
      // If a slice ends in the middle of a key, readers and crashes can see it partly collected.
      const isFull = rows >= sliceRows || this.#env.buggify("collector: a slice ended early");
      if (!isFull) return true;
      next = Buffer.concat([iterator.key, Buffer.alloc(1)]);
      return false;
    };
    try {
      const walk = walkRows(iterator, visit);
      if (isPending(walk)) await walk;
    } finally {
      iterator.close();
    }
    if (next === null) scan.end();
    return { rows, next };
  }

  async #remove(scan: GcScan): Promise<number> {
    if (scan.pending === 0) return 0;
    const batch = createWriteBatch();
    appendModifies(batch, scan.take());
    await this.#deps.writer.write(batch, { sync: false });
    return batch.count;
  }
}

interface Slice {
  readonly rows: number;
  /** The start of the next slice, or null after the last one. */
  readonly next: Buffer | null;
}

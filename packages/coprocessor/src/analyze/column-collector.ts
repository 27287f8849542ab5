// Version 1 of TiDB's statistics: a sample and sketches for each column, and a histogram of the handle.

import type { EvalContext } from "../context.ts";
import { Greatest } from "./greatest.ts";
import { Histogram, type HistogramResult } from "./histogram.ts";
import { murmur3 } from "./murmur3.ts";
import type { Collector, ColumnsRequest } from "./request.ts";
import { type ColumnDatum, copyOf, RowDatums } from "./row-datums.ts";
import { type CountMinResult, CountMinSketch, FmSketch, type FmSketchResult } from "./sketches.ts";

export interface ColumnsResult {
  readonly pkHist: HistogramResult;
  readonly collectors: readonly {
    readonly samples: readonly Buffer[];
    readonly nullCount: bigint;
    /** The values other than NULL. */
    readonly count: bigint;
    readonly totalSize: bigint;
    readonly fmSketch: FmSketchResult;
    readonly cmSketch: CountMinResult | null;
  }[];
}

interface Tally {
  readonly column: ColumnDatum;
  readonly samples: Greatest<{
    /** The datum in Latin-1. A `Buffer` would take several times the memory. */
    readonly value: string;
    readonly weight: number;
    readonly row: number;
  }>;
  readonly distinct: FmSketch;
  readonly frequencies: CountMinSketch | null;
  values: number;
  bytes: number;
}

/** A sample's objects take four times this, as a response may take four times its size while it is built. */
const sampleOverheadBytes = 24;

export class ColumnCollector implements Collector<ColumnsResult> {
  sampleBytes = 0;
  readonly #random: () => number;
  readonly #datums: RowDatums;
  readonly #handle: ColumnDatum | undefined;
  readonly #handles: Histogram;
  readonly #tallies: readonly Tally[];
  #rows = 0;

  constructor(request: ColumnsRequest, context: EvalContext, random: () => number) {
    this.#random = random;
    this.#datums = new RowDatums(request, context);
    const columns = [...this.#datums.columns];
    this.#handle = request.columnsInfo[0]?.pkHandle === true ? columns.shift() : undefined;
    this.#handles = new Histogram(request.bucketSize);
    this.#tallies = columns.map((column) => ({
      column,
      samples: new Greatest(Number(request.sampleSize)),
      distinct: new FmSketch(request),
      frequencies: CountMinSketch.of(request, columns.length),
      values: 0,
      bytes: 0,
    }));
  }

  push(key: Buffer, value: Buffer, start: number, end: number): void {
    this.#datums.load(key, value, start, end);
    this.#rows += 1;
    if (this.#handle !== undefined) this.#handles.add(copyOf(this.#handle.plain), 1);
    const weight = this.#random();
    for (const tally of this.#tallies) if (!tally.column.isNull) this.#count(tally, weight);
  }

  #count(tally: Tally, weight: number): void {
    const datum = tally.column.comparable;
    const hash = murmur3(datum.buffer, 0, datum.length);
    tally.values += 1;
    // A datum's flag byte is not part of its size.
    tally.bytes += datum.length - 1;
    this.sampleBytes += tally.distinct.add(hash);
    tally.frequencies?.add(hash, 1);
    if (!tally.samples.wants(weight)) return;
    this.sampleBytes += datum.length + sampleOverheadBytes;
    const text = datum.buffer.toString("latin1", 0, datum.length);
    for (const { value } of tally.samples.add({ value: text, weight, row: this.#rows })) {
      this.sampleBytes -= value.length + sampleOverheadBytes;
    }
  }

  finish(): ColumnsResult {
    const collectors = this.#tallies.map(({ bytes, distinct, frequencies, samples, values }) => ({
      // TiDB computes a column's correlation with the handle from the order of its samples.
      get samples() {
        return samples
          .finish()
          .toSorted((a, b) => a.row - b.row)
          .map(({ value }) => Buffer.from(value, "latin1"));
      },
      nullCount: BigInt(this.#rows - values),
      count: BigInt(values),
      totalSize: BigInt(bytes),
      fmSketch: distinct.finish(),
      cmSketch: frequencies?.finish() ?? null,
    }));
    return { pkHist: this.#handles.finish(false), collectors };
  }
}

// The statistics of an index or a common handle, from its keys alone.

import { PairView } from "../codec/pairs.ts";
import {
  checkIndexKey,
  checkRecordKey,
  DatumList,
  indexPrefixBytes,
  recordPrefixBytes,
} from "../codec/table-key.ts";
import { Greatest } from "./greatest.ts";
import { Histogram, type HistogramResult } from "./histogram.ts";
import { murmur3 } from "./murmur3.ts";
import { type Collector, type IndexRequest, invalidAnalysis } from "./request.ts";
import { type CountMinResult, CountMinSketch, FmSketch, type FmSketchResult } from "./sketches.ts";

export interface IndexResult {
  readonly hist: HistogramResult;
  readonly cms: CountMinResult | null;
  readonly collector: { readonly fmSketch: FmSketchResult; readonly count: bigint };
}

/** A value, weighted by its number of rows. */
interface Run {
  readonly value: Buffer;
  weight: number;
}

export class IndexCollector implements Collector<IndexResult> {
  readonly sampleBytes = 0;
  readonly #request: IndexRequest;
  readonly #isCommonHandle: boolean;
  readonly #datums = new DatumList();
  readonly #pair = new PairView();
  readonly #histogram: Histogram;
  readonly #distinct: FmSketch;
  readonly #frequencies: CountMinSketch | null;
  readonly #mostFrequent: Greatest<Run>;
  #run: Run | null = null;
  #rows = 0;

  constructor(request: IndexRequest, isCommonHandle: boolean) {
    if (request.numColumns <= 0) throw invalidAnalysis("the index has no columns");
    if (request.version > 2) throw invalidAnalysis(`its version ${request.version} is unknown`);
    this.#request = request;
    this.#isCommonHandle = isCommonHandle;
    this.#histogram = new Histogram(request.bucketSize);
    this.#distinct = new FmSketch(request);
    this.#frequencies = CountMinSketch.of(request, 1);
    this.#mostFrequent = new Greatest(request.version >= 2 ? request.topNSize : 0);
  }

  push(key: Buffer): void {
    const pair = this.#pair.of(key, key, 0, 0);
    if (this.#isCommonHandle) checkRecordKey(pair);
    else checkIndexKey(pair);
    const start = this.#isCommonHandle ? recordPrefixBytes : indexPrefixBytes;
    this.#datums.load(key, start, key.length);
    let end = start;
    // TiDB also looks up each prefix of the columns.
    for (let count = 1; count <= this.#request.numColumns; count++) {
      end = this.#datums.at(count).offset;
      this.#frequencies?.add(murmur3(key, start, end), 1);
    }
    this.#rows += 1;
    if (this.#run?.value.compare(key, start, end) === 0) {
      this.#run.weight += 1;
      return;
    }
    this.#endRun();
    this.#run = { value: Buffer.from(key.subarray(start, end)), weight: 1 };
  }

  #endRun(): void {
    const run = this.#run;
    if (run === null) return;
    this.#histogram.add(run.value, run.weight);
    this.#distinct.add(murmur3(run.value, 0, run.value.length));
    if (this.#mostFrequent.wants(run.weight)) this.#mostFrequent.add(run);
  }

  finish(): IndexResult {
    this.#endRun();
    const frequent = this.#mostFrequent.finish();
    for (const { value, weight } of frequent) {
      this.#frequencies?.add(murmur3(value, 0, value.length), -weight);
    }
    const topN = frequent.map(({ value, weight }) => ({ data: value, count: BigInt(weight) }));
    return {
      hist: this.#histogram.finish(this.#request.version >= 2),
      cms: this.#frequencies === null ? null : { ...this.#frequencies.finish(), topN },
      collector: { fmSketch: this.#distinct.finish(), count: BigInt(this.#rows) },
    };
  }
}

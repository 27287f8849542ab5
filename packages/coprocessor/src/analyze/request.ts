// An analyze request, in the shape of TiDB's tipb.AnalyzeReq, and the limits on its sizes.

import { SqlError, unknownErrorCode } from "../context.ts";
import type { ColumnInfo } from "../request.ts";

export const analyzeTypes = {
  index: 0,
  columns: 1,
  commonHandle: 2,
  mixed: 4,
  fullSampling: 5,
} as const;

export interface SketchSizes {
  readonly bucketSize: bigint;
  readonly sketchSize: bigint;
  readonly cmsketchDepth: number;
  readonly cmsketchWidth: number;
}

export interface IndexRequest extends SketchSizes {
  readonly numColumns: number;
  readonly topNSize: number;
  readonly version: number;
}

export interface ColumnsRequest extends SketchSizes {
  readonly columnsInfo: readonly ColumnInfo[];
  readonly primaryColumnIds: readonly bigint[];
  readonly primaryPrefixColumnIds: readonly bigint[];
  /** The columns of each index. */
  readonly columnGroups: readonly { readonly columnOffsets: readonly bigint[] }[];
  /** If this is 0, each row is sampled with the probability `sampleRate`. */
  readonly sampleSize: bigint;
  readonly sampleRate: number;
}

export interface AnalyzeRequest {
  /** One of `analyzeTypes`. */
  readonly tp: number;
  readonly flags: bigint;
  readonly idxReq: IndexRequest | null;
  readonly colReq: ColumnsRequest | null;
}

/** Collects statistics from the pairs that the caller pushes, as for an `Execution`. */
export interface Collector<Result> {
  push(key: Buffer, value: Buffer, start: number, end: number): void;
  /** The size of the samples that are held, and of the columns' sketches of distinct values. */
  readonly sampleBytes: number;
  finish(): Result;
}

/** The counters of all of a request's count-min sketches, which are allocated before the first row. */
export const countersMax = 2 ** 25;
/** TiDB's own limit is 4,096 columns and 512 indexes. */
export const columnsMax = 8192;

export function invalidAnalysis(why: string): SqlError {
  return new SqlError(unknownErrorCode, `invalid analyze request: ${why}`);
}

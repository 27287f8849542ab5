// A DAG request, its result, and the interface through which the store supplies key-value pairs. The
// request has the shape of TiDB's tipb.DAGRequest.

import type { Pairs } from "./codec/pairs.ts";
import type { Warning } from "./context.ts";
import type { Expr } from "./expressions/expr.ts";

export const executorTypes = {
  tableScan: 0,
  indexScan: 1,
  selection: 2,
  hashAggregation: 3,
  topN: 4,
  limit: 5,
  streamAggregation: 6,
  projection: 11,
} as const;

export const encodeTypes = { default: 0, chunk: 1 } as const;

export interface ColumnInfo {
  readonly columnId: bigint;
  readonly tp: number;
  readonly collation: number;
  readonly columnLen: number;
  readonly decimal: number;
  readonly flag: number;
  readonly elems: readonly string[];
  /** The datum for rows that were written before the column was added, or empty. */
  readonly defaultVal: Uint8Array;
  /** True if the column's value is the row's integer handle. */
  readonly pkHandle: boolean;
}

export interface TableScan {
  readonly columns: readonly ColumnInfo[];
  readonly desc: boolean;
  /** The columns of a common handle, in the order of the key. */
  readonly primaryColumnIds: readonly bigint[];
  /** Those of them of which the key holds only a prefix. */
  readonly primaryPrefixColumnIds: readonly bigint[];
}

export interface IndexScan {
  /** The indexed columns, then those of the handle, then the physical table id. */
  readonly columns: readonly ColumnInfo[];
  readonly desc: boolean;
  readonly primaryColumnIds: readonly bigint[];
}

export interface ByItem {
  readonly expr: Expr | null;
  readonly desc: boolean;
}

export interface Aggregation {
  readonly groupBy: readonly Expr[];
  readonly aggFunc: readonly Expr[];
}

export interface TopN {
  readonly orderBy: readonly ByItem[];
  readonly limit: bigint;
  readonly partitionBy: readonly ByItem[];
}

export interface Limit {
  readonly limit: bigint;
  readonly partitionBy: readonly ByItem[];
  /** Rows beyond the limit pass too, while these have the values that they had for the last row within it. */
  readonly truncateKeyExpr: readonly Expr[];
}

export interface Executor {
  /** One of `executorTypes`. It says which of the other fields is set. */
  readonly tp: number;
  readonly tblScan: TableScan | null;
  readonly idxScan: IndexScan | null;
  readonly selection: { readonly conditions: readonly Expr[] } | null;
  readonly aggregation: Aggregation | null;
  readonly topN: TopN | null;
  readonly limit: Limit | null;
  readonly projection: { readonly exprs: readonly Expr[] } | null;
}

export interface DagRequest {
  /** A scan, then the executors that its rows pass through. */
  readonly executors: readonly Executor[];
  readonly timeZoneOffset: bigint;
  readonly timeZoneName: string;
  readonly flags: bigint;
  readonly sqlMode: bigint;
  readonly outputOffsets: readonly number[];
  /** One of `encodeTypes`. */
  readonly encodeType: number;
  readonly collectRangeCounts: boolean;
  readonly collectExecutionSummaries: boolean;
  /** Null if the field is absent, which means 4. Zero is a valid setting. */
  readonly divPrecisionIncrement: number | null;
}

export interface ExecutionSummary {
  readonly numProducedRows: number;
  readonly numIterations: number;
}

export interface DagResult {
  /** The `rows_data` of each chunk. They are valid until the plan is executed again. */
  readonly chunks: readonly Buffer[];
  readonly encodeType: number;
  readonly warnings: readonly Warning[];
  readonly warningCount: number;
  /** The rows scanned in each range, if the request asks for them. */
  readonly outputCounts: readonly number[];
  /** One for each executor, if the request asks for them. The caller adds the time. */
  readonly executionSummaries: readonly ExecutionSummary[];
}

/** A page ends with the pair at which its output reaches either of these. */
export interface PageSize {
  readonly rows: number;
  readonly bytes: number;
}

/**
 * A running request. The caller scans the ranges and pushes each visible pair, so it can pause between
 * any two. It may also finish after any pair, as for a page: TiDB merges partial results, and asks for
 * the rest of the ranges. Every method may throw `SqlError`, which ends the execution.
 */
export interface Execution {
  /** If true, the caller pushes the ranges, and the pairs in each, from the last to the first. */
  readonly isDescending: boolean;
  /** If true, the caller appends each row's commit timestamp to its value, as eight big-endian bytes. */
  readonly readsCommitTs: boolean;
  /** If false, the caller need not call `endRange`. */
  readonly countsRanges: boolean;
  /** True once a limit is reached, so that the result is complete. */
  readonly isComplete: boolean;
  /** How many of the pairs so far were evaluated in batches of columns. */
  readonly batchedRows: number;
  /**
   * Processes a pair, whose key is TiDB's own, without MVCC encoding. The value is the part of `value`
   * from `start` to `end`, by default all of it. Neither buffer is kept. Returns false if the result is
   * complete or the page is full. The caller then pushes no more pairs.
   */
  push(key: Buffer, value: Buffer, start?: number, end?: number): boolean;
  /**
   * Has the effect of `push` for each pair, and is faster. It stops after a pair that completes the result
   * or fills the page, and returns its index. Otherwise it returns the number of pairs.
   */
  pushPairs(pairs: Pairs): number;
  /** Marks the end of a range, for `outputCounts`. */
  endRange(): void;
  /** Emits the groups and sorted rows that were held back, and returns the output. */
  finish(): DagResult;
}

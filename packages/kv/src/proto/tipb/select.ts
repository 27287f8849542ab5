// A DAG request, its executors and its response (tipb's select.proto and executor.proto). The fields
// that only TiFlash reads are left out.

import {
  bool,
  bytes,
  enumeration,
  int32,
  int64,
  many,
  member,
  one,
  repeated,
  string,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message } from "../message.ts";
import { ByItem, ColumnInfo, Expr } from "./expression.ts";

const tableScan = {
  tableId: int64(1),
  columns: many(2, ColumnInfo),
  desc: bool(3),
  primaryColumnIds: repeated(int64(4)),
  primaryPrefixColumnIds: repeated(int64(7)),
};
export interface TableScan extends Values<typeof tableScan> {}
export const TableScan = message<TableScan>("tipb.TableScan", tableScan);

const indexScan = {
  tableId: int64(1),
  indexId: int64(2),
  columns: many(3, ColumnInfo),
  desc: bool(4),
  unique: bool(5),
  primaryColumnIds: repeated(int64(6)),
};
export interface IndexScan extends Values<typeof indexScan> {}
export const IndexScan = message<IndexScan>("tipb.IndexScan", indexScan);

const selection = {
  conditions: many(1, Expr),
};
export interface Selection extends Values<typeof selection> {}
export const Selection = message<Selection>("tipb.Selection", selection);

const projection = {
  exprs: many(1, Expr),
};
export interface Projection extends Values<typeof projection> {}
export const Projection = message<Projection>("tipb.Projection", projection);

const aggregation = {
  groupBy: many(1, Expr),
  aggFunc: many(2, Expr),
  streamed: bool(3),
};
export interface Aggregation extends Values<typeof aggregation> {}
export const Aggregation = message<Aggregation>("tipb.Aggregation", aggregation);

const topN = {
  orderBy: many(1, ByItem),
  limit: uint64(2),
  partitionBy: many(4, ByItem),
};
export interface TopN extends Values<typeof topN> {}
export const TopN = message<TopN>("tipb.TopN", topN);

const limit = {
  limit: uint64(1),
  partitionBy: many(3, ByItem),
  truncateKeyExpr: many(4, Expr),
};
export interface Limit extends Values<typeof limit> {}
export const Limit = message<Limit>("tipb.Limit", limit);

const executor = {
  tp: enumeration(1),
  tblScan: one(2, TableScan),
  idxScan: one(3, IndexScan),
  selection: one(4, Selection),
  aggregation: one(5, Aggregation),
  topN: one(6, TopN),
  limit: one(7, Limit),
  projection: one(13, Projection),
};
export interface Executor extends Values<typeof executor> {}
export const Executor = message<Executor>("tipb.Executor", executor);

const chunkMemoryLayout = {
  endian: enumeration(1),
};
export interface ChunkMemoryLayout extends Values<typeof chunkMemoryLayout> {}
export const ChunkMemoryLayout = message<ChunkMemoryLayout>(
  "tipb.ChunkMemoryLayout",
  chunkMemoryLayout,
);

const dagRequest = {
  /** The Java client gives the timestamp of a stream only here. */
  startTsFallback: uint64(1),
  executors: many(2, Executor),
  timeZoneOffset: int64(3),
  flags: uint64(4),
  outputOffsets: repeated(uint32(5)),
  collectRangeCounts: bool(6),
  encodeType: enumeration(8),
  sqlMode: uint64(9),
  timeZoneName: string(11),
  collectExecutionSummaries: bool(12),
  maxAllowedPacket: uint64(13),
  chunkMemoryLayout: one(14, ChunkMemoryLayout),
  divPrecisionIncrement: member(uint32(19)),
};
export interface DAGRequest extends Values<typeof dagRequest> {}
export const DAGRequest = message<DAGRequest>("tipb.DAGRequest", dagRequest);

const selectError = {
  code: int32(1),
  msg: string(2),
};
export interface SelectError extends Values<typeof selectError> {}
export const SelectError = message<SelectError>("tipb.Error", selectError);

const chunk = {
  rowsData: bytes(3),
};
export interface Chunk extends Values<typeof chunk> {}
export const Chunk = message<Chunk>("tipb.Chunk", chunk);

const executorExecutionSummary = {
  timeProcessedNs: member(uint64(1)),
  numProducedRows: member(uint64(2)),
  numIterations: member(uint64(3)),
};
export interface ExecutorExecutionSummary extends Values<typeof executorExecutionSummary> {}
/** TiDB ignores a summary unless all three fields are sent. */
export const ExecutorExecutionSummary = message<ExecutorExecutionSummary>(
  "tipb.ExecutorExecutionSummary",
  executorExecutionSummary,
);

const selectResponse = {
  error: one(1, SelectError),
  chunks: many(3, Chunk),
  warnings: many(4, SelectError),
  outputCounts: repeated(int64(5)),
  warningCount: int64(6),
  executionSummaries: many(8, ExecutorExecutionSummary),
  encodeType: enumeration(9),
};
export interface SelectResponse extends Values<typeof selectResponse> {}
export const SelectResponse = message<SelectResponse>("tipb.SelectResponse", selectResponse);

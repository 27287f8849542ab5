// A DAG request, its executors and its response (tipb's select.proto and executor.proto).

import {
  bool,
  bytes,
  enumeration,
  harmless,
  int32,
  int64,
  many,
  member,
  one,
  refused,
  repeated,
  string,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message, strictMessage } from "../message.ts";
import { ByItem, ColumnInfo, Expr } from "./expression.ts";

const inRanges = "the request's ranges select the keys";
const forTiFlash = "it only tunes how TiFlash runs the plan";
const inList = "it repeats the executors that come earlier in the request's list";

const tableScan = {
  tableId: harmless(int64(1), inRanges),
  columns: many(2, ColumnInfo),
  desc: bool(3),
  primaryColumnIds: repeated(int64(4)),
  nextReadEngine: harmless(5, forTiFlash),
  ranges: refused(6),
  primaryPrefixColumnIds: repeated(int64(7)),
  keepOrder: harmless(8, "a scan always returns its rows in the order of their keys"),
  isFastScan: harmless(9, "it allows TiFlash to be inexact, and the store is always exact"),
  pushedDownFilterConditions: refused(10),
  runtimeFilterList: harmless(11, "these filters only drop rows that a later join drops too"),
  maxWaitTimeMs: harmless(12, forTiFlash),
  deprecatedAnnQuery: refused(13),
  usedColumnarIndexes: refused(14),
};
export interface TableScan extends Values<typeof tableScan> {}
export const TableScan = strictMessage<TableScan>("tipb.TableScan", tableScan);

const indexScan = {
  tableId: harmless(int64(1), inRanges),
  indexId: harmless(int64(2), inRanges),
  columns: many(3, ColumnInfo),
  desc: bool(4),
  unique: harmless(bool(5), "it only allows a store to read a range as a single key"),
  primaryColumnIds: repeated(int64(6)),
  ftsQueryInfo: refused(7),
  ticiVectorQueryInfo: refused(8),
};
export interface IndexScan extends Values<typeof indexScan> {}
export const IndexScan = strictMessage<IndexScan>("tipb.IndexScan", indexScan);

const selection = {
  conditions: many(1, Expr),
  rpnConditions: refused(2),
  child: harmless(3, inList),
};
export interface Selection extends Values<typeof selection> {}
export const Selection = strictMessage<Selection>("tipb.Selection", selection);

const projection = {
  exprs: many(1, Expr),
  rpnExprs: refused(2),
  child: harmless(3, inList),
};
export interface Projection extends Values<typeof projection> {}
export const Projection = strictMessage<Projection>("tipb.Projection", projection);

const aggregation = {
  groupBy: many(1, Expr),
  aggFunc: many(2, Expr),
  streamed: harmless(3, "the executor's type tells a stream aggregation from a hash aggregation"),
  rpnGroupBy: refused(4),
  rpnAggFunc: refused(5),
  child: harmless(6, inList),
  preAggMode: harmless(7, forTiFlash),
};
export interface Aggregation extends Values<typeof aggregation> {}
export const Aggregation = strictMessage<Aggregation>("tipb.Aggregation", aggregation);

const topN = {
  orderBy: many(1, ByItem),
  limit: uint64(2),
  child: harmless(3, inList),
  partitionBy: many(4, ByItem),
};
export interface TopN extends Values<typeof topN> {}
export const TopN = strictMessage<TopN>("tipb.TopN", topN);

const limit = {
  limit: uint64(1),
  child: harmless(2, inList),
  partitionBy: many(3, ByItem),
  truncateKeyExpr: many(4, Expr),
};
export interface Limit extends Values<typeof limit> {}
export const Limit = strictMessage<Limit>("tipb.Limit", limit);

const executor = {
  tp: enumeration(1),
  tblScan: one(2, TableScan),
  idxScan: one(3, IndexScan),
  selection: one(4, Selection),
  aggregation: one(5, Aggregation),
  topN: one(6, TopN),
  limit: one(7, Limit),
  exchangeReceiver: refused(8),
  join: refused(9),
  executorId: harmless(10, "TiDB matches the summaries of a list of executors by their position"),
  kill: refused(11),
  exchangeSender: refused(12),
  projection: one(13, Projection),
  partitionTableScan: refused(14),
  sort: refused(15),
  window: refused(16),
  fineGrainedShuffleStreamCount: harmless(17, forTiFlash),
  fineGrainedShuffleBatchSize: harmless(18, forTiFlash),
  expand: refused(19),
  expand2: refused(20),
  broadcastQuery: refused(21),
  cteSink: refused(22),
  cteSource: refused(23),
  indexLookup: refused(24),
  parentIdx: refused(25),
  explainForConnection: refused(26),
};
export interface Executor extends Values<typeof executor> {}
export const Executor = strictMessage<Executor>("tipb.Executor", executor);

const chunkMemoryLayout = {
  endian: enumeration(1),
};
export interface ChunkMemoryLayout extends Values<typeof chunkMemoryLayout> {}
export const ChunkMemoryLayout = strictMessage<ChunkMemoryLayout>(
  "tipb.ChunkMemoryLayout",
  chunkMemoryLayout,
);

const dagRequest = {
  /** The Java client gives the timestamp of a stream only here. Any other call without one fails. */
  startTsFallback: uint64(1),
  executors: many(2, Executor),
  timeZoneOffset: int64(3),
  flags: uint64(4),
  outputOffsets: repeated(uint32(5)),
  collectRangeCounts: bool(6),
  maxWarningCount: harmless(7, "a response counts all warnings, and lists the first 64"),
  encodeType: enumeration(8),
  sqlMode: uint64(9),
  timeZoneName: string(11),
  collectExecutionSummaries: bool(12),
  maxAllowedPacket: refused(13),
  chunkMemoryLayout: one(14, ChunkMemoryLayout),
  isRpnExpr: refused(15),
  user: harmless(16, "only a TiDB checks privileges, when it serves its own memory tables"),
  rootExecutor: refused(17),
  forceEncodeType: refused(18),
  divPrecisionIncrement: member(uint32(19)),
  intermediateOutputChannels: refused(20),
};
export interface DAGRequest extends Values<typeof dagRequest> {}
export const DAGRequest = strictMessage<DAGRequest>("tipb.DAGRequest", dagRequest);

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

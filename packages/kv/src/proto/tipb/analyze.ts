// The requests that collect statistics and checksums (tipb's analyze.proto and checksum.proto).

import {
  bytes,
  double,
  enumeration,
  harmless,
  int32,
  int64,
  many,
  member,
  one,
  repeated,
  uint32,
  uint64,
  type Values,
} from "../field.ts";
import { message, strictMessage } from "../message.ts";
import { ColumnInfo } from "./expression.ts";

const inEnvelope = "the coprocessor request has the timestamp, and fails without one";

const analyzeIndexReq = {
  bucketSize: int64(1),
  numColumns: int32(2),
  cmsketchDepth: int32(3),
  cmsketchWidth: int32(4),
  sampleSize: harmless(5, "only the type TypeSampleIndex samples an index, and it is refused"),
  sketchSize: int64(6),
  topNSize: int32(7),
  version: int32(8),
};
export interface AnalyzeIndexReq extends Values<typeof analyzeIndexReq> {}
export const AnalyzeIndexReq = strictMessage<AnalyzeIndexReq>(
  "tipb.AnalyzeIndexReq",
  analyzeIndexReq,
);

const analyzeColumnGroup = {
  columnOffsets: repeated(int64(1)),
  prefixLengths: harmless(2, "TiDB counts the values of a prefix index by scanning that index"),
};
export interface AnalyzeColumnGroup extends Values<typeof analyzeColumnGroup> {}
export const AnalyzeColumnGroup = strictMessage<AnalyzeColumnGroup>(
  "tipb.AnalyzeColumnGroup",
  analyzeColumnGroup,
);

const analyzeColumnsReq = {
  bucketSize: int64(1),
  sampleSize: int64(2),
  sketchSize: int64(3),
  columnsInfo: many(4, ColumnInfo),
  cmsketchDepth: int32(5),
  cmsketchWidth: int32(6),
  primaryColumnIds: repeated(int64(7)),
  version: harmless(8, "the request's type decides the form of the columns' statistics"),
  primaryPrefixColumnIds: repeated(int64(9)),
  columnGroups: many(10, AnalyzeColumnGroup),
  sampleRate: double(11),
  ndvRate: harmless(
    12,
    "it allows a store to count distinct values in a sample, instead of in all rows",
  ),
};
export interface AnalyzeColumnsReq extends Values<typeof analyzeColumnsReq> {}
export const AnalyzeColumnsReq = strictMessage<AnalyzeColumnsReq>(
  "tipb.AnalyzeColumnsReq",
  analyzeColumnsReq,
);

const analyzeReq = {
  tp: enumeration(1),
  startTsFallback: harmless(2, inEnvelope),
  flags: uint64(3),
  timeZoneOffset: harmless(4, "statistics hold timestamps in UTC, as they are stored"),
  idxReq: one(5, AnalyzeIndexReq),
  colReq: one(6, AnalyzeColumnsReq),
};
export interface AnalyzeReq extends Values<typeof analyzeReq> {}
export const AnalyzeReq = strictMessage<AnalyzeReq>("tipb.AnalyzeReq", analyzeReq);

const bucket = {
  count: int64(1),
  lowerBound: bytes(2),
  upperBound: bytes(3),
  repeats: int64(4),
  ndv: member(int64(5)),
};
export interface Bucket extends Values<typeof bucket> {}
export const Bucket = message<Bucket>("tipb.Bucket", bucket);

const histogram = {
  ndv: int64(1),
  buckets: many(2, Bucket),
};
export interface Histogram extends Values<typeof histogram> {}
export const Histogram = message<Histogram>("tipb.Histogram", histogram);

const fmSketch = {
  mask: uint64(1),
  hashset: repeated(uint64(2)),
};
export interface FMSketch extends Values<typeof fmSketch> {}
export const FMSketch = message<FMSketch>("tipb.FMSketch", fmSketch);

const cmSketchRow = {
  counters: repeated(uint32(1)),
};
export interface CMSketchRow extends Values<typeof cmSketchRow> {}
export const CMSketchRow = message<CMSketchRow>("tipb.CMSketchRow", cmSketchRow);

const cmSketchTopN = {
  data: bytes(1),
  count: uint64(2),
};
export interface CMSketchTopN extends Values<typeof cmSketchTopN> {}
export const CMSketchTopN = message<CMSketchTopN>("tipb.CMSketchTopN", cmSketchTopN);

const cmSketch = {
  rows: many(1, CMSketchRow),
  topN: many(2, CMSketchTopN),
  defaultValue: uint64(3),
};
export interface CMSketch extends Values<typeof cmSketch> {}
export const CMSketch = message<CMSketch>("tipb.CMSketch", cmSketch);

const sampleCollector = {
  samples: repeated(bytes(1)),
  nullCount: int64(2),
  count: int64(3),
  fmSketch: one(4, FMSketch),
  cmSketch: one(5, CMSketch),
  totalSize: member(int64(6)),
};
export interface SampleCollector extends Values<typeof sampleCollector> {}
export const SampleCollector = message<SampleCollector>("tipb.SampleCollector", sampleCollector);

const rowSample = {
  row: repeated(bytes(1)),
  weight: int64(2),
};
export interface RowSample extends Values<typeof rowSample> {}
export const RowSample = message<RowSample>("tipb.RowSample", rowSample);

const rowSampleCollector = {
  samples: many(1, RowSample),
  nullCounts: repeated(int64(2)),
  count: int64(3),
  fmSketch: many(4, FMSketch),
  totalSize: repeated(int64(5)),
};
export interface RowSampleCollector extends Values<typeof rowSampleCollector> {}
export const RowSampleCollector = message<RowSampleCollector>(
  "tipb.RowSampleCollector",
  rowSampleCollector,
);

const analyzeColumnsResp = {
  collectors: many(1, SampleCollector),
  pkHist: one(2, Histogram),
  rowCollector: one(3, RowSampleCollector),
};
export interface AnalyzeColumnsResp extends Values<typeof analyzeColumnsResp> {}
export const AnalyzeColumnsResp = message<AnalyzeColumnsResp>(
  "tipb.AnalyzeColumnsResp",
  analyzeColumnsResp,
);

const analyzeIndexResp = {
  hist: one(1, Histogram),
  cms: one(2, CMSketch),
  collector: one(3, SampleCollector),
};
export interface AnalyzeIndexResp extends Values<typeof analyzeIndexResp> {}
export const AnalyzeIndexResp = message<AnalyzeIndexResp>(
  "tipb.AnalyzeIndexResp",
  analyzeIndexResp,
);

const analyzeMixedResp = {
  columnsResp: one(1, AnalyzeColumnsResp),
  indexResp: one(2, AnalyzeIndexResp),
};
export interface AnalyzeMixedResp extends Values<typeof analyzeMixedResp> {}
export const AnalyzeMixedResp = message<AnalyzeMixedResp>(
  "tipb.AnalyzeMixedResp",
  analyzeMixedResp,
);

const checksumRewriteRule = {
  oldPrefix: bytes(1),
  newPrefix: bytes(2),
};
export interface ChecksumRewriteRule extends Values<typeof checksumRewriteRule> {}
export const ChecksumRewriteRule = strictMessage<ChecksumRewriteRule>(
  "tipb.ChecksumRewriteRule",
  checksumRewriteRule,
);

const checksumRequest = {
  startTsFallback: harmless(1, inEnvelope),
  scanOn: harmless(2, "the checksums of rows and of index entries are computed in the same way"),
  algorithm: enumeration(3),
  rule: one(4, ChecksumRewriteRule),
};
export interface ChecksumRequest extends Values<typeof checksumRequest> {}
export const ChecksumRequest = strictMessage<ChecksumRequest>(
  "tipb.ChecksumRequest",
  checksumRequest,
);

const checksumResponse = {
  checksum: uint64(1),
  totalKvs: uint64(2),
  totalBytes: uint64(3),
};
export interface ChecksumResponse extends Values<typeof checksumResponse> {}
export const ChecksumResponse = message<ChecksumResponse>(
  "tipb.ChecksumResponse",
  checksumResponse,
);

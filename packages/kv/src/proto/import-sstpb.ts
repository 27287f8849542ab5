// TiKV's bulk import service, as far as TiDB uses it to build an index, and BR to restore.

import { CipherInfo, FileEncryptionInfo, StorageBackend } from "./brpb.ts";
import type { Declarations } from "./codec.ts";
import { RegionError } from "./errorpb.ts";
import {
  bool,
  bytes,
  enumeration,
  harmless,
  many,
  one,
  refused,
  string,
  uint64,
  type Values,
} from "./field.ts";
import { Context } from "./kvrpcpb/context.ts";
import { message, strictMessage } from "./message.ts";
import { RegionEpoch } from "./metapb.ts";
import { service, stream, unary } from "./service.ts";

export const PairOp = { put: 0, delete: 1 } as const;
/** With `keyspace`, ranges and rewrite rules have user keys, which are not encoded. */
export const DownloadRequestType = { legacy: 0, keyspace: 1 } as const;

const failure = { message: string(1) };
export interface Failure extends Values<typeof failure> {}
export const Failure = message<Failure>("import_sstpb.Error", failure);

const range = {
  start: bytes(1),
  end: bytes(2),
};
export interface Range extends Values<typeof range> {}
export const Range = strictMessage<Range>("import_sstpb.Range", range);

const estimate = "It is an estimate for PD. The store counts for itself.";

const sstMeta = {
  uuid: bytes(1),
  range: one(2, Range),
  length: uint64(4),
  cfName: harmless(string(5), "The store takes the column family from the file or the rows."),
  regionId: uint64(6),
  regionEpoch: one(7, RegionEpoch),
  endKeyExclusive: bool(8),
  totalKvs: harmless(uint64(9), estimate),
  apiVersion: enumeration(11),
  cipherIv: bytes(12),
  totalBytes: harmless(10, estimate),
  crc32: harmless(3, "It checks a file that was sent with Upload, which the store does not serve."),
};
export interface SSTMeta extends Values<typeof sstMeta> {}
export const SSTMeta = strictMessage<SSTMeta>("import_sstpb.SSTMeta", sstMeta);

const pair = {
  key: bytes(1),
  value: bytes(2),
  op: enumeration(3),
};
export interface Pair extends Values<typeof pair> {}
export const Pair = strictMessage<Pair>("import_sstpb.Pair", pair);

const writeBatch = {
  commitTs: uint64(1),
  pairs: many(2, Pair),
};
export interface WriteBatch extends Values<typeof writeBatch> {}
export const WriteBatch = strictMessage<WriteBatch>("import_sstpb.WriteBatch", writeBatch);

const onlyLabels = "It carries only a label and a resource group.";

const writeRequest = {
  /** Sent first, and only once. */
  meta: one(1, SSTMeta),
  batch: one(2, WriteBatch),
  context: harmless(3, onlyLabels),
};
export interface WriteRequest extends Values<typeof writeRequest> {}
export const WriteRequest = strictMessage<WriteRequest>("import_sstpb.WriteRequest", writeRequest);

const writeResponse = {
  error: one(1, Failure),
  metas: many(2, SSTMeta),
};
export interface WriteResponse extends Values<typeof writeResponse> {}
export const WriteResponse = message<WriteResponse>("import_sstpb.WriteResponse", writeResponse);

const multiIngestRequest = {
  context: one(1, Context),
  ssts: many(2, SSTMeta),
};
export interface MultiIngestRequest extends Values<typeof multiIngestRequest> {}
export const MultiIngestRequest = strictMessage<MultiIngestRequest>(
  "import_sstpb.MultiIngestRequest",
  multiIngestRequest,
);

const ingestRequest = {
  context: one(1, Context),
  sst: one(2, SSTMeta),
};
export interface IngestRequest extends Values<typeof ingestRequest> {}
export const IngestRequest = strictMessage<IngestRequest>(
  "import_sstpb.IngestRequest",
  ingestRequest,
);

const ingestResponse = {
  error: one(1, RegionError),
};
export interface IngestResponse extends Values<typeof ingestResponse> {}
export const IngestResponse = message<IngestResponse>(
  "import_sstpb.IngestResponse",
  ingestResponse,
);

const duplicateDetectRequest = {
  context: one(1, Context),
  startKey: bytes(2),
  endKey: bytes(3),
  keyOnly: bool(4),
  /** The import wrote only versions after this timestamp. */
  minCommitTs: uint64(5),
};
export interface DuplicateDetectRequest extends Values<typeof duplicateDetectRequest> {}
export const DuplicateDetectRequest = strictMessage<DuplicateDetectRequest>(
  "import_sstpb.DuplicateDetectRequest",
  duplicateDetectRequest,
);

const kvPair = {
  key: bytes(1),
  value: bytes(2),
  commitTs: uint64(3),
};
export interface KvPair extends Values<typeof kvPair> {}
export const KvPair = message<KvPair>("import_sstpb.KvPair", kvPair);

const duplicateDetectResponse = {
  regionError: one(1, RegionError),
  keyError: one(2, Failure),
  pairs: many(3, KvPair),
};
export interface DuplicateDetectResponse extends Values<typeof duplicateDetectResponse> {}
export const DuplicateDetectResponse = message<DuplicateDetectResponse>(
  "import_sstpb.DuplicateDetectResponse",
  duplicateDetectResponse,
);

const rewriteRule = {
  oldKeyPrefix: bytes(1),
  newKeyPrefix: bytes(2),
  /** Zero keeps the timestamps. */
  newTimestamp: uint64(3),
  ignoreAfterTimestamp: refused(4),
  ignoreBeforeTimestamp: refused(5),
};
export interface RewriteRule extends Values<typeof rewriteRule> {}
export const RewriteRule = strictMessage<RewriteRule>("import_sstpb.RewriteRule", rewriteRule);

const downloadRequest = {
  sst: one(2, SSTMeta),
  name: string(9),
  rewriteRule: one(13, RewriteRule),
  storageBackend: one(14, StorageBackend),
  isRawKv: bool(15),
  cipherInfo: one(16, CipherInfo),
  requestType: enumeration(18),
  ssts: refused(1),
  resolvedTs: refused(3),
  sortedRewriteRules: refused(20),
  storageCacheId: harmless(17, "It permits reusing a connection to the storage."),
  context: harmless(19, onlyLabels),
};
export interface DownloadRequest extends Values<typeof downloadRequest> {}
export const DownloadRequest = strictMessage<DownloadRequest>(
  "import_sstpb.DownloadRequest",
  downloadRequest,
);

const downloadResponse = {
  range: one(1, Range),
  length: uint64(5),
};
export interface DownloadResponse extends Values<typeof downloadResponse> {}
export const DownloadResponse = message<DownloadResponse>(
  "import_sstpb.DownloadResponse",
  downloadResponse,
);

const regionBound = "BR sends the bound of the region, which the store applies itself.";

/** One section of a log file. */
const kvMeta = {
  name: string(1),
  length: uint64(2),
  cf: string(3),
  /** True if the entries are rows that were deleted from the column family. */
  isDelete: bool(4),
  /** The entries from `startTs` up to and including this timestamp are restored. */
  restoreTs: uint64(5),
  sha256: bytes(8),
  startTs: uint64(10),
  rangeOffset: uint64(11),
  rangeLength: uint64(12),
  compressionType: enumeration(13),
  fileEncryptionInfo: one(14, FileEncryptionInfo),
  startKey: harmless(6, regionBound),
  endKey: harmless(7, regionBound),
  startSnapshotTs: harmless(9, "It is deprecated, and TiKV ignores it too."),
};
export interface KVMeta extends Values<typeof kvMeta> {}
export const KVMeta = strictMessage<KVMeta>("import_sstpb.KVMeta", kvMeta);

/** A request has either one section and its rule, or lists of both. */
const applyRequest = {
  meta: one(1, KVMeta),
  rewriteRule: one(2, RewriteRule),
  storageBackend: one(3, StorageBackend),
  context: one(4, Context),
  /** It identifies one run of BR. */
  storageCacheId: string(5),
  cipherInfo: one(11, CipherInfo),
  metas: many(12, KVMeta),
  rewriteRules: many(13, RewriteRule),
  masterKeys: harmless(14, "A file that needs a master key is refused."),
};
export interface ApplyRequest extends Values<typeof applyRequest> {}
export const ApplyRequest = strictMessage<ApplyRequest>("import_sstpb.ApplyRequest", applyRequest);

const applyResponse = { error: one(2, Failure) };
export interface ApplyResponse extends Values<typeof applyResponse> {}
export const ApplyResponse = message<ApplyResponse>("import_sstpb.ApplyResponse", applyResponse);

/** In bytes per second. Zero sets no limit. */
const speedLimitRequest = {
  speedLimit: uint64(1),
  taskId: harmless(2, "The latest limit applies, which affects only speed."),
  ttlSeconds: harmless(3, "The latest limit applies, which affects only speed."),
};
export interface SetDownloadSpeedLimitRequest extends Values<typeof speedLimitRequest> {}
export const SetDownloadSpeedLimitRequest = message<SetDownloadSpeedLimitRequest>(
  "import_sstpb.SetDownloadSpeedLimitRequest",
  speedLimitRequest,
);

/** Returns a message of which the store uses no field. */
const empty = (name: string, fields: Declarations = {}) =>
  message<object>(`import_sstpb.${name}`, fields);

const tuning = "The call only tunes the engine, and the store needs no tuning for an import.";
const ClearRequest = empty("ClearRequest", {
  prefix: harmless(1, "The store keeps no downloaded log files."),
});
const SwitchModeRequest = empty("SwitchModeRequest", {
  mode: harmless(1, tuning),
  ranges: harmless(2, tuning),
});
const CompactRequest = empty("CompactRequest", {
  range: harmless(1, tuning),
  outputLevel: harmless(2, tuning),
  context: harmless(3, tuning),
});

export const ImportSST = service("import_sstpb.ImportSST", {
  /** The client streams, and the server responds once. */
  Write: stream(WriteRequest, WriteResponse),
  Ingest: unary(IngestRequest, IngestResponse),
  MultiIngest: unary(MultiIngestRequest, IngestResponse),
  Download: unary(DownloadRequest, DownloadResponse),
  Apply: unary(ApplyRequest, ApplyResponse),
  ClearFiles: unary(ClearRequest, empty("ClearResponse")),
  SetDownloadSpeedLimit: unary(
    SetDownloadSpeedLimitRequest,
    empty("SetDownloadSpeedLimitResponse"),
  ),
  SwitchMode: unary(SwitchModeRequest, empty("SwitchModeResponse")),
  Compact: unary(CompactRequest, empty("CompactResponse")),
  /** The client sends one request, and the server streams. */
  DuplicateDetect: stream(DuplicateDetectRequest, DuplicateDetectResponse),
});

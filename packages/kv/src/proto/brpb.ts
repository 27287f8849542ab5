// TiKV's backup service, with which BR and TiDB's BACKUP statement save key ranges as SST files,
// and the records of a log backup.

import { RegionError } from "./errorpb.ts";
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
  string,
  uint64,
  type Values,
} from "./field.ts";
import { KeyRange } from "./kvrpcpb/context.ts";
import { KeyError } from "./kvrpcpb/key-error.ts";
import { message, strictMessage } from "./message.ts";
import { service, stream } from "./service.ts";

export const CompressionType = { unknown: 0, lz4: 1, snappy: 2, zstd: 3 } as const;
export const EncryptionMethod = {
  unknown: 0,
  plaintext: 1,
  aes128Ctr: 2,
  aes192Ctr: 3,
  aes256Ctr: 4,
} as const;

const local = { path: string(1) };
export interface Local extends Values<typeof local> {}
export const Local = strictMessage<Local>("backup.Local", local);

const s3 = {
  endpoint: string(1),
  region: string(2),
  bucket: string(3),
  prefix: string(4),
  storageClass: string(5),
  sse: string(6),
  acl: string(7),
  accessKey: string(8),
  secretAccessKey: string(9),
  forcePathStyle: bool(10),
  sseKmsKeyId: string(11),
  roleArn: string(12),
  sessionToken: string(15),
  externalId: harmless(13, "It applies only with a role, which is refused."),
  objectLockEnabled: harmless(
    14,
    "It asks for a checksum. A bucket that misses one refuses the upload.",
  ),
  provider: harmless(16, "BR derives the other fields from it, and TiKV ignores it too."),
  profile: harmless(17, "BR derives the other fields from it, and TiKV ignores it too."),
};
export interface S3 extends Values<typeof s3> {}
export const S3 = strictMessage<S3>("backup.S3", s3);

const otherStorage = "The request then has no supported storage, and fails with the list of those.";

/** Both are null for any other kind of storage. */
const storageBackend = {
  local: one(2, Local),
  s3: one(3, S3),
  noop: harmless(1, otherStorage),
  gcs: harmless(4, otherStorage),
  cloudDynamic: harmless(5, otherStorage),
  hdfs: harmless(6, otherStorage),
  azureBlobStorage: harmless(7, otherStorage),
};
export interface StorageBackend extends Values<typeof storageBackend> {}
export const StorageBackend = message<StorageBackend>("backup.StorageBackend", storageBackend);

const cipherInfo = {
  cipherType: enumeration(1),
  cipherKey: bytes(2),
};
export interface CipherInfo extends Values<typeof cipherInfo> {}
export const CipherInfo = strictMessage<CipherInfo>("backup.CipherInfo", cipherInfo);

const backupRequest = {
  clusterId: uint64(1),
  /** These two apply if there are no `subRanges`. */
  startKey: bytes(2),
  endKey: bytes(3),
  /** An incremental backup has the changes after this timestamp. It is zero in a full backup. */
  startVersion: uint64(4),
  endVersion: uint64(5),
  /** In bytes per second. Zero sets no limit. */
  rateLimit: uint64(7),
  storageBackend: one(9, StorageBackend),
  isRawKv: bool(10),
  /** The column family of raw keys. */
  cf: string(11),
  compressionType: enumeration(12),
  compressionLevel: int32(13),
  cipherInfo: one(14, CipherInfo),
  dstApiVersion: enumeration(15),
  subRanges: many(16, KeyRange),
  concurrency: harmless(8, "The store chooses its own."),
  replicaRead: refused(17),
  mode: refused(18),
  sortedSubRangesGroups: refused(21),
  uniqueId: harmless(19, "It belongs to the mode that copies files, which is refused."),
  context: harmless(20, "It carries only a label and a resource group."),
};
export interface BackupRequest extends Values<typeof backupRequest> {}
export const BackupRequest = strictMessage<BackupRequest>("backup.BackupRequest", backupRequest);

const file = {
  name: string(1),
  sha256: bytes(2),
  startKey: bytes(3),
  endKey: bytes(4),
  startVersion: uint64(5),
  endVersion: uint64(6),
  crc64xor: uint64(7),
  totalKvs: uint64(8),
  totalBytes: uint64(9),
  cf: string(10),
  size: uint64(11),
  cipherIv: bytes(12),
};
export interface File extends Values<typeof file> {}
export const File = message<File>("backup.File", file);

const clusterIdError = {
  current: uint64(1),
  request: uint64(2),
};
export interface ClusterIdError extends Values<typeof clusterIdError> {}
export const ClusterIdError = message<ClusterIdError>("backup.ClusterIDError", clusterIdError);

const failure = {
  msg: string(1),
  clusterIdError: one(3, ClusterIdError),
  kvError: one(4, KeyError),
  regionError: one(5, RegionError),
};
export interface Failure extends Values<typeof failure> {}
export const Failure = message<Failure>("backup.Error", failure);

const backupResponse = {
  error: one(1, Failure),
  startKey: bytes(2),
  endKey: bytes(3),
  files: many(4, File),
  apiVersion: enumeration(5),
};
export interface BackupResponse extends Values<typeof backupResponse> {}
export const BackupResponse = message<BackupResponse>("backup.BackupResponse", backupResponse);

export const Backup = service("backup.Backup", {
  /** The client sends one request, and the server streams. */
  backup: stream(BackupRequest, BackupResponse),
});

const backupMeta = {
  clusterId: uint64(1),
  startVersion: uint64(5),
  endVersion: uint64(6),
};
export interface BackupMeta extends Values<typeof backupMeta> {}
export const BackupMeta = message<BackupMeta>("backup.BackupMeta", backupMeta);

const streamBackupTaskSecurityConfig = {
  plaintextDataKey: one(1, CipherInfo),
  masterKeyConfig: member(bytes(2)),
};
export interface StreamBackupTaskSecurityConfig
  extends Values<typeof streamBackupTaskSecurityConfig> {}
export const StreamBackupTaskSecurityConfig = message<StreamBackupTaskSecurityConfig>(
  "backup.StreamBackupTaskSecurityConfig",
  streamBackupTaskSecurityConfig,
);

const streamBackupTaskInfo = {
  storage: one(1, StorageBackend),
  startTs: uint64(2),
  endTs: uint64(3),
  name: string(4),
  compressionType: enumeration(6),
  securityConfig: one(7, StreamBackupTaskSecurityConfig),
};
export interface StreamBackupTaskInfo extends Values<typeof streamBackupTaskInfo> {}
export const StreamBackupTaskInfo = message<StreamBackupTaskInfo>(
  "backup.StreamBackupTaskInfo",
  streamBackupTaskInfo,
);

const streamBackupError = {
  /** In milliseconds since 1970. */
  happenAt: uint64(1),
  errorCode: string(2),
  errorMessage: string(3),
  storeId: uint64(4),
};
export interface StreamBackupError extends Values<typeof streamBackupError> {}
export const StreamBackupError = message<StreamBackupError>(
  "backup.StreamBackupError",
  streamBackupError,
);

const fileEncryptionInfo = {
  /** One of these two is present, and names the kind of key. Neither contains a usable key. */
  plainTextDataKey: member(bytes(1)),
  masterKeyBased: harmless(member(bytes(2)), "A file without a plain key is refused."),
  encryptionMethod: enumeration(3),
  fileIv: bytes(4),
  /** The SHA-256 of the stored bytes. */
  checksum: bytes(5),
};
export interface FileEncryptionInfo extends Values<typeof fileEncryptionInfo> {}
export const FileEncryptionInfo = message<FileEncryptionInfo>(
  "encryptionpb.FileEncryptionInfo",
  fileEncryptionInfo,
);

export const FileType = { delete: 0, put: 1 } as const;
export const MetaVersion = { v1: 0, v2: 1 } as const;

/** One section of a log file. */
const dataFileInfo = {
  /** This and `length` describe the entries before compression and encryption. */
  sha256: bytes(1),
  numberOfEntries: int64(3),
  minTs: uint64(4),
  maxTs: uint64(5),
  resolvedTs: uint64(6),
  regionId: int64(7),
  /** The first and the last key, encoded and with their timestamps. */
  startKey: bytes(8),
  endKey: bytes(9),
  cf: string(10),
  type: enumeration(11),
  isMeta: bool(12),
  tableId: int64(13),
  length: uint64(14),
  minBeginTsInDefaultCf: uint64(15),
  rangeOffset: uint64(16),
  rangeLength: uint64(17),
  compressionType: enumeration(18),
  fileEncryptionInfo: one(23, FileEncryptionInfo),
};
export interface DataFileInfo extends Values<typeof dataFileInfo> {}
export const DataFileInfo = message<DataFileInfo>("backup.DataFileInfo", dataFileInfo);

/** One log file. */
const dataFileGroup = {
  path: string(1),
  dataFilesInfo: many(2, DataFileInfo),
  minTs: uint64(3),
  maxTs: uint64(4),
  minResolvedTs: uint64(5),
  length: uint64(6),
};
export interface DataFileGroup extends Values<typeof dataFileGroup> {}
export const DataFileGroup = message<DataFileGroup>("backup.DataFileGroup", dataFileGroup);

const metadata = {
  storeId: int64(2),
  resolvedTs: uint64(3),
  maxTs: uint64(4),
  minTs: uint64(5),
  fileGroups: many(6, DataFileGroup),
  metaVersion: enumeration(7),
};
export interface Metadata extends Values<typeof metadata> {}
export const Metadata = message<Metadata>("backup.Metadata", metadata);

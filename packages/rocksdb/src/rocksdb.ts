// The package's public API: RocksDB for Node.

export { type Change, encodeBatch } from "./batch.ts";
export { type BorrowedDatabase, type BorrowedSnapshot, borrowSnapshot } from "./borrow.ts";
export type { Cursor } from "./cursor.ts";
export {
  type CommitCounts,
  type Database,
  type Family,
  type IterateOptions,
  open,
} from "./database.ts";
export { type CreateError, RocksError, type RocksErrorCode } from "./error.ts";
export { trimAllocator } from "./native.ts";
export type { Compression, FamilyOptions, LogLevel, OpenOptions } from "./options.ts";
export type { Snapshot } from "./snapshot.ts";
export {
  encodeSst,
  type OpenSst,
  openSst,
  type SstCompression,
  type SstOptions,
  type SstReader,
  SstRows,
} from "./sst.ts";
export { copyForRetry, type TableRewrite, type TableSummary } from "./tables.ts";

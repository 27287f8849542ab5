// RocksDB's SST files, the format of BR's backups. rocksdb.ts implements this. Failures are `IoError`s.

import type { EngineIterator } from "./engine.ts";

export interface SstFiles {
  create(): SstBuilder;
  /** Checks the whole file, and fails with `corrupt` if it is damaged. */
  open(content: AsyncIterable<Uint8Array>): Promise<SstReader>;
}

export interface SstCompression {
  readonly type: "lz4" | "snappy" | "zstd";
  /** Zero selects the algorithm's default. */
  readonly level: number;
}

/** It holds its rows in memory. */
export interface SstBuilder {
  /** Copies the row. The keys must ascend. */
  add(key: Uint8Array, value: Uint8Array): void;
  /** Returns the bytes of the file, which must have a row. */
  finish(compression: SstCompression): Promise<Buffer>;
}

export interface SstReader {
  /** Starts at the first key at or above `lower`. */
  iterate(lower: Uint8Array): EngineIterator;
  /** Closes the iterators too. */
  close(): Promise<void>;
}

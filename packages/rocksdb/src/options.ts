// The options for opening a database, with their defaults and validation.

import { type CreateError, RocksError } from "./error.ts";
import type { NativeOptions } from "./native.ts";

const KiB = 1024;
const MiB = 1024 * KiB;

/** RocksDB's enum values (include/rocksdb/compression_type.h). */
export const compressions = { none: 0, snappy: 1, zlib: 2, lz4: 4, zstd: 7 } as const;
/** RocksDB's enum values (InfoLogLevel in include/rocksdb/env.h). */
const logLevels = { debug: 0, info: 1, warn: 2, error: 3, fatal: 4 } as const;

export type Compression = keyof typeof compressions;
export type LogLevel = keyof typeof logLevels;

export interface OpenOptions {
  /** The database directory. `createIfMissing` also creates missing parent directories. */
  readonly path: string;
  /**
   * All column families of the database, including `default`. With `createIfMissing`, missing ones
   * are created and numbered in this order; `default` is 0.
   */
  readonly families: readonly string[];
  readonly createIfMissing: boolean;
  /** The block cache for the data, indexes and filters of all column families. Allocated on use. */
  readonly blockCacheBytes?: number;
  /** The uncompressed size of an SST block. */
  readonly blockBytes?: number;
  /** The size at which a column family's memtable is flushed. */
  readonly writeBufferBytes?: number;
  /** The limit for the memtables of all column families together. */
  readonly writeBuffersBytesMax?: number;
  /** The target size of an SST file. One compaction rewrites about four times as much at most. */
  readonly fileBytes?: number;
  /** The total WAL size above which memtables are flushed so that old WAL files can be deleted. */
  readonly walBytesMax?: number;
  /** The limit for queued write batches. At the limit a write fails with `busy`. */
  readonly writeQueueBytesMax?: number;
  /** Opening fails with `invalid` if librocksdb was built without this algorithm. */
  readonly compression?: Compression;
  /** Bloom filter bits per key. 0 disables the filters. */
  readonly bloomBits?: number;
  /** The maximum number of open SST files. */
  readonly openFilesMax?: number;
  /** The maximum number of concurrent flushes and compactions. */
  readonly backgroundJobs?: number;
  /** The maximum number of threads for blocking reads. They start on demand. */
  readonly readThreads?: number;
  /** The level of RocksDB's own `LOG` file. */
  readonly logLevel?: LogLevel;
  /** The error factory. The default creates a `RocksError`. */
  readonly createError?: CreateError;
}

/** Small, because the process does other work too. An idle database uses a few MiB. */
const defaults = {
  blockCacheBytes: 32 * MiB,
  blockBytes: 16 * KiB,
  writeBufferBytes: 16 * MiB,
  writeBuffersBytesMax: 48 * MiB,
  fileBytes: 64 * MiB,
  walBytesMax: 64 * MiB,
  writeQueueBytesMax: 256 * MiB,
  compression: "lz4",
  bloomBits: 10,
  openFilesMax: 512,
  backgroundJobs: 2,
  readThreads: 4,
  logLevel: "warn",
} as const;

/** The minimum and maximum of each numeric option. */
const limits = {
  blockCacheBytes: [64 * KiB, 2 ** 40],
  blockBytes: [KiB, 16 * MiB],
  writeBufferBytes: [64 * KiB, 4096 * MiB],
  writeBuffersBytesMax: [64 * KiB, 2 ** 40],
  fileBytes: [64 * KiB, 4096 * MiB],
  walBytesMax: [64 * KiB, 2 ** 40],
  writeQueueBytesMax: [64 * KiB, 2 ** 32],
  bloomBits: [0, 30],
  openFilesMax: [16, 1_000_000],
  backgroundJobs: [1, 64],
  readThreads: [1, 64],
} as const;

/** @throws an error from `createError` with the code `invalid` that names the option. */
export function nativeOptions(options: OpenOptions): NativeOptions {
  const refuse = (why: string) => {
    throw (options.createError ?? createRocksError)("invalid", why);
  };
  const { path, families, createIfMissing, createError: _, ...given } = options;
  if (path === "" || path.includes("\0")) refuse("path: must not be empty or contain a NUL byte");
  if (!families.includes("default")) refuse("families: `default` is missing");
  if (new Set(families).size < families.length) refuse("families: duplicate name");
  const chosen = { ...defaults, ...given };
  for (const [name, [least, most]] of Object.entries(limits)) {
    const value = chosen[name as keyof typeof limits];
    if (Number.isInteger(value) && value >= least && value <= most) continue;
    refuse(`${name}: ${value} is not a whole number from ${least} to ${most}`);
  }
  if (!Object.hasOwn(compressions, chosen.compression)) {
    refuse(`compression: ${chosen.compression} is not one of ${Object.keys(compressions)}`);
  }
  if (!Object.hasOwn(logLevels, chosen.logLevel)) {
    refuse(`logLevel: ${chosen.logLevel} is not one of ${Object.keys(logLevels)}`);
  }
  return {
    ...chosen,
    path,
    families,
    createIfMissing: createIfMissing ? 1 : 0,
    compression: compressions[chosen.compression],
    logLevel: logLevels[chosen.logLevel],
  };
}

export function createRocksError(...[code, message]: Parameters<CreateError>): Error {
  return new RocksError(code, message);
}

// The options for opening a database, with their defaults and validation.

import { type CreateError, RocksError } from "./error.ts";
import type { NativeFamily, NativeOptions } from "./native.ts";

const KiB = 1024;
const MiB = 1024 * KiB;

/** RocksDB's enum values (include/rocksdb/compression_type.h). */
export const compressions = { none: 0, snappy: 1, zlib: 2, lz4: 4, zstd: 7 } as const;
/** RocksDB's enum values (InfoLogLevel in include/rocksdb/env.h). */
const logLevels = { debug: 0, info: 1, warn: 2, error: 3, fatal: 4 } as const;

export type Compression = keyof typeof compressions;
export type LogLevel = keyof typeof logLevels;

/** The options that may differ between column families. Existing files stay valid if they change. */
export interface FamilyOptions {
  /** The size at which a memtable is flushed. A second one takes writes meanwhile. */
  readonly writeBufferBytes?: number;
  /** Opening fails with `invalid` if librocksdb was built without this algorithm. */
  readonly compression?: Compression;
  /** The number of flushed files that starts a compaction. */
  readonly level0Files?: number;
  /**
   * Makes the Bloom filters hold TiKV's keys without their timestamps (native/key_prefix.h), so that
   * `first` can use them within one key's versions. Keys of another shape are then not filtered.
   */
  readonly hasVersions?: boolean;
}

export interface OpenOptions extends FamilyOptions {
  /** The database directory. `createIfMissing` also creates missing parent directories. */
  readonly path: string;
  /**
   * All column families of the database, including `default`. With `createIfMissing`, missing ones
   * are created and numbered in this order; `default` is 0.
   */
  readonly families: readonly string[];
  readonly createIfMissing: boolean;
  /** Overrides the options for all column families, by name. */
  readonly familyOptions?: Readonly<Record<string, FamilyOptions>>;
  /** The block cache for the data, indexes and filters of all column families. Allocated on use. */
  readonly blockCacheBytes?: number;
  /** The uncompressed size of an SST block. */
  readonly blockBytes?: number;
  /** The target size of an SST file. One compaction rewrites about four times as much at most. */
  readonly fileBytes?: number;
  /**
   * The total WAL size above which memtables are flushed so that old WAL files can be deleted. It
   * thereby limits the data in all memtables together.
   */
  readonly walBytesMax?: number;
  /**
   * Lets small unsynced batches be written on the calling thread, to the WAL's buffer. Set it only if
   * syncs are rare, because RocksDB then holds a lock during them for which snapshots may have to wait.
   */
  readonly bufferWal?: boolean;
  /** If false, a write starts at once, and does not wait for the others of this turn of the event loop. */
  readonly groupsWrites?: boolean;
  /** The limit for queued write batches. At the limit a write fails with `busy`. */
  readonly writeQueueBytesMax?: number;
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
  level0Files: 4,
  hasVersions: false,
  bufferWal: false,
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
  level0Files: [1, 16],
  fileBytes: [64 * KiB, 4096 * MiB],
  walBytesMax: [64 * KiB, 2 ** 40],
  writeQueueBytesMax: [64 * KiB, 2 ** 32],
  bloomBits: [0, 30],
  openFilesMax: [16, 1_000_000],
  backgroundJobs: [1, 64],
  readThreads: [1, 64],
} as const;

/** The addon keeps a bit for each. */
const familiesMax = 64;

/** @throws an error from `createError` with the code `invalid` that names the option. */
export function nativeOptions(options: OpenOptions): NativeOptions {
  const refuse = (why: string) => {
    throw (options.createError ?? createRocksError)("invalid", why);
  };
  const { path, families, familyOptions, createIfMissing, createError: _, ...given } = options;
  if (path === "" || path.includes("\0")) refuse("path: must not be empty or contain a NUL byte");
  if (!families.includes("default")) refuse("families: `default` is missing");
  if (new Set(families).size < families.length) refuse("families: duplicate name");
  if (families.length > familiesMax) refuse(`families: more than ${familiesMax}`);
  const chosen = { ...defaults, ...given };
  const nativeFamily = (family: string): NativeFamily => {
    const own = { ...chosen, ...familyOptions?.[family] };
    for (const [name, [least, most]] of Object.entries(limits)) {
      const value = own[name as keyof typeof limits];
      if (Number.isInteger(value) && value >= least && value <= most) continue;
      refuse(`${name}: ${value} is not a whole number from ${least} to ${most}`);
    }
    if (!Object.hasOwn(compressions, own.compression)) {
      refuse(`compression: ${own.compression} is not one of ${Object.keys(compressions)}`);
    }
    return {
      name: family,
      writeBufferBytes: own.writeBufferBytes,
      compression: compressions[own.compression],
      level0Files: own.level0Files,
      hasVersions: own.hasVersions ? 1 : 0,
    };
  };
  if (!Object.hasOwn(logLevels, chosen.logLevel)) {
    refuse(`logLevel: ${chosen.logLevel} is not one of ${Object.keys(logLevels)}`);
  }
  return {
    ...chosen,
    path,
    families: families.map(nativeFamily),
    createIfMissing: createIfMissing ? 1 : 0,
    bufferWal: chosen.bufferWal ? 1 : 0,
    logLevel: logLevels[chosen.logLevel],
  };
}

export function createRocksError(...[code, message]: Parameters<CreateError>): Error {
  return new RocksError(code, message);
}

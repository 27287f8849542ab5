// The on-disk engine: RocksDB, through the native addon.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { AssertionError, type Env, errorCode, IoError } from "@sampan/env";
import {
  type BorrowedDatabase,
  borrowSnapshot,
  type Database,
  encodeSst,
  type OpenOptions,
  open,
  openSst,
  type RocksErrorCode,
  type Snapshot,
  SstRows,
} from "@sampan/rocksdb";
import {
  type Engine,
  type EngineBounds,
  type EngineIterator,
  type EngineReader,
  type EngineSnapshot,
  type Family,
  families,
  type IterateOptions,
  type RowReader,
  type SpanSize,
  type VisibleIterator,
  type VisibleOptions,
  type VisibleRead,
  type WriteBatch,
} from "./engine.ts";
import { ReadProbe } from "./rocksdb-probe.ts";
import { type ReclaimOptions, SpaceReclaimer } from "./space-reclaimer.ts";
import type { SstFiles } from "./sst-files.ts";
import { DiskTables, tableThreads, throwFileError } from "./tables/disk-tables.ts";
import { DiskWrites } from "./tables/disk-writes.ts";
import { joinSmallFiles } from "./tables/join-files.ts";
import { familyIds } from "./write-batch.ts";

export { trimAllocator } from "@sampan/rocksdb";

export interface RocksEngineOptions {
  /** Created if it is missing. Only one engine, in one process, can have it open. */
  readonly directory: string;
  /** The size limit of the block cache, which grows on demand. */
  readonly cacheBytes?: number;
  /** About how much data the memtables of all column families may hold together. */
  readonly memtableBytes?: number | undefined;
  /** The number of flushes and compactions that may run at once. */
  readonly backgroundJobs?: number;
  /**
   * Makes small unsynced writes much cheaper, as applied Raft entries need. An engine that is synced
   * often must not set it; see `bufferWal` in @sampan/rocksdb.
   */
  readonly isRarelySynced?: boolean;
  /** Tunes the engine for Raft logs, whose writes come in batches and whose rows are seldom read. */
  readonly isRaftLog?: boolean;
  /** The disk space that stays free for compactions. If it is small, the engine uses small files. */
  readonly spareBytes?: number;
}

export interface DiskEngine extends Engine {
  /** Frees the disk space of deleted rows, and joins small files, until the signal is aborted. */
  reclaimSpace(options: ReclaimOptions, signal: AbortSignal): Promise<void>;
}

const MiB = 1024 * 1024;

const fileBytesMax = 64 * MiB;
const memtableBytesDefault = 64 * MiB;
const readThreads = 4;
const lockBufferBytesMax = 8 * MiB;
const raftLogOptions = { groupsWrites: false, bloomBits: 0 } as const;

/** Scales files and memtables down so that a compaction and a flush fit in the spare space. */
function sizesFor({
  spareBytes = Infinity,
  memtableBytes = memtableBytesDefault,
}: RocksEngineOptions) {
  const share = Math.floor(Math.max(2 * MiB, spareBytes / 8));
  const walBytesMax = Math.min(share, memtableBytes);
  return {
    fileBytes: Math.min(share, fileBytesMax),
    walBytesMax,
    writeBufferBytes: Math.floor(walBytesMax / 4),
  };
}

/**
 * As in TiKV. Unlike there, the default family keeps Bloom filters in its last level, because a raw get
 * of a missing key would otherwise need the disk.
 */
function familyOptionsFor(writeBufferBytes: number): NonNullable<OpenOptions["familyOptions"]> {
  return {
    // Point reads and conflict checks seek within one key's versions.
    write: { hasVersions: true },
    // A lock is soon deleted, and scans step over it until a flush or a compaction drops it.
    lock: {
      writeBufferBytes: Math.min(writeBufferBytes, lockBufferBytesMax),
      compression: "none",
      level0Files: 1,
    },
  };
}

/**
 * Opens the engine, and replays the WAL after a crash.
 *
 * Besides the errors of `Engine`, it fails with the `IoError` codes `locked` (the directory is
 * already open) and `invalid` (another program created the database).
 */
export async function openRocksEngine(env: Env, options: RocksEngineOptions): Promise<DiskEngine> {
  const { directory, cacheBytes, backgroundJobs, isRarelySynced = false } = options;
  const sizes = sizesFor(options);
  const started = env.clock.monotonic();
  let isOpen = false;
  const createError = (code: RocksErrorCode, message: string): Error =>
    isOpen ? createOpenError(code, message) : new IoError(code, message);
  const database = await open({
    path: directory,
    families,
    createIfMissing: true,
    createError,
    ...sizes,
    readThreads: readThreads + tableThreads,
    bufferWal: isRarelySynced,
    ...(options.isRaftLog === true && raftLogOptions),
    familyOptions: familyOptionsFor(sizes.writeBufferBytes),
    ...(backgroundJobs === undefined ? {} : { backgroundJobs }),
    ...(cacheBytes === undefined ? {} : { blockCacheBytes: cacheBytes }),
  });
  await checkFamilyIds(database, directory);
  const tables = new DiskTables(
    database,
    join(directory, "tables"),
    Math.floor(sizes.fileBytes / 2),
  );
  const writes = new DiskWrites(database, tables);
  await writes.recover().catch((error) => database.close().then(() => throwFileError(error)));
  isOpen = true;
  env.log.debug("engine opened", { directory, ms: env.clock.monotonic() - started });
  const probe = new ReadProbe(env.random, directory);
  return new RocksEngine(env, { database, probe, tables, writes }, sizes.fileBytes);
}

async function checkFamilyIds(database: Database, directory: string): Promise<void> {
  for (const family of families) {
    const id = database.families.find(({ name }) => name === family)?.id;
    if (id === familyIds[family]) continue;
    await database.close();
    const found = `column family ${family} has ID ${id}, expected ${familyIds[family]}`;
    throw new IoError(
      "invalid",
      `${directory}: ${found}: this database was created by another program`,
    );
  }
}

/** Once the database is open, an invalid call is a bug in this program, not an IO failure. */
const createOpenError = (code: RocksErrorCode, message: string): Error =>
  code === "invalid" ? new AssertionError(message) : new IoError(code, message);

/**
 * Exchanges a token of `Engine.shareSnapshot` for a snapshot, which the caller must release. Fails with the
 * `IoError` code `closed` if the token is no longer valid.
 */
export async function borrowRocksSnapshot(
  token: number,
): Promise<{ readonly engine: EngineReader; readonly snapshot: EngineSnapshot }> {
  const { database, snapshot } = await borrowSnapshot(token, createOpenError);
  return { engine: new RocksReader(database), snapshot };
}

// hot path
class RocksReader implements EngineReader {
  readonly #database: BorrowedDatabase;

  constructor(database: BorrowedDatabase) {
    this.#database = database;
  }

  get(family: Family, key: Uint8Array, snapshot: EngineSnapshot | null) {
    return this.#database.get(family, key, snapshot as Snapshot | null);
  }

  getMany(
    family: Family,
    keys: readonly Uint8Array[],
    snapshot: EngineSnapshot | null,
    bytesMax?: number,
  ) {
    return this.#database.getMany(family, keys, snapshot as Snapshot | null, bytesMax);
  }

  first(family: Family, bounds: EngineBounds, snapshot: EngineSnapshot | null) {
    return this.#database.first(family, bounds, snapshot as Snapshot | null);
  }

  snapshot(): EngineSnapshot {
    return this.#database.snapshot();
  }

  oldestRead(): object | null {
    return this.#database.oldestRead;
  }

  shareSnapshot(snapshot: EngineSnapshot): number {
    return (snapshot as Snapshot).share();
  }

  iterate(family: Family, options: IterateOptions): EngineIterator {
    const snapshot = options.snapshot as Snapshot | null;
    return this.#database.iterate(family, { ...options, snapshot });
  }

  iterateVisible(options: VisibleOptions, at?: EngineSnapshot): VisibleIterator {
    const snapshot = (at ?? null) as Snapshot | null;
    const cursor = this.#database.iterate("write", { ...options, reverse: false, snapshot });
    if (options.joining !== undefined || options.counting !== undefined) cursor.aim(options);
    return cursor;
  }

  readVisible(read: VisibleRead, snapshot: EngineSnapshot | null, memory: Buffer) {
    return this.#database.readVisible(read, snapshot as Snapshot | null, memory);
  }
}

interface OpenDatabase {
  readonly database: Database;
  readonly tables: DiskTables;
  readonly writes: DiskWrites;
  readonly probe: ReadProbe;
}

// hot path
class RocksEngine extends RocksReader implements DiskEngine {
  readonly tables: DiskTables;
  readonly #writes: DiskWrites;
  readonly #env: Env;
  readonly #database: Database;
  readonly #fileBytes: number;
  readonly #probe: ReadProbe;
  #probed: Promise<unknown> | null = null;
  #refusesWrites = false;
  #reclaimer: SpaceReclaimer | null = null;

  constructor(env: Env, { database, probe, tables, writes }: OpenDatabase, fileBytes: number) {
    super(database);
    this.tables = tables;
    this.#writes = writes;
    this.#probe = probe;
    this.#fileBytes = fileBytes;
    this.#env = env;
    this.#database = database;
  }

  bulkReader(): RowReader {
    // A read or a cursor retains its snapshot for as long as it needs it.
    const inBulk = <T>(read: (latest: Snapshot) => T): T => {
      const latest = this.#database.snapshot({ fillCache: false });
      try {
        return read(latest);
      } finally {
        latest.release();
      }
    };
    return {
      get: (family, key, at) => inBulk((latest) => this.get(family, key, at ?? latest)),
      getMany: (family, keys, at, bytesMax) =>
        inBulk((latest) => this.getMany(family, keys, at ?? latest, bytesMax)),
      iterate: (family, options) =>
        inBulk((latest) =>
          this.iterate(family, { ...options, snapshot: options.snapshot ?? latest }),
        ),
      iterateVisible: (options, at) =>
        inBulk((latest) => this.iterateVisible(options, at ?? latest)),
    };
  }

  write(batch: WriteBatch, options: { readonly sync: boolean }): Promise<void> {
    const encoded = this.#reclaimer?.observe(batch.encoded()) ?? batch.encoded();
    return this.#writes.write(encoded, options).catch((error) => this.#onRefused(error));
  }

  async reclaimSpace(options: ReclaimOptions, signal: AbortSignal): Promise<void> {
    // RocksDB must not flush after a failed write.
    const isWritable = () => !this.#refusesWrites && !this.#database.isClosed;
    const deps = { database: this.#database, pieceBytes: 2 * this.#fileBytes };
    this.#reclaimer = new SpaceReclaimer(this.#env, { ...deps, isWritable });
    const joining = {
      ...deps,
      mayCompact: () => isWritable() && !options.isDiskFull(),
      ingestions: () => this.tables.ingestions,
      intervalMs: options.intervalMs,
    };
    try {
      await Promise.all([
        this.#reclaimer.run(options, signal),
        joinSmallFiles(this.#env, joining, signal),
      ]);
    } finally {
      this.#reclaimer = null;
    }
  }

  approximateSize(family: Family, bounds: EngineBounds): Promise<number> {
    return this.#database.approximateSize(family, bounds);
  }

  measure(family: Family, bounds: EngineBounds, spanMax: SpanSize | "estimate") {
    return this.#database.measure(family, bounds, spanMax);
  }

  trackRead(read: Promise<void>): void {
    this.#database.trackRead(read);
  }

  checkpoint(directory: string): Promise<void> {
    return this.#writes.checkpoint(directory);
  }

  async probeReads(): Promise<void> {
    const probing = this.#probe.run();
    this.#probed = probing.catch(() => undefined);
    await probing.catch(throwFileError);
  }

  async close(): Promise<void> {
    await Promise.all([this.#writes.close(), this.#probed]);
  }

  #onRefused(error: unknown): never {
    const code = errorCode(error);
    if (!this.#refusesWrites && (code === "disk-full" || code === "io")) {
      this.#refusesWrites = true;
      this.#env.log.error("the engine is read-only until it is reopened", { error });
    }
    throw error;
  }
}

/** Works in a directory of its own, from which it first removes what a killed process has left. */
export async function openSstFiles(directory: string): Promise<SstFiles> {
  await rm(directory, { recursive: true, force: true });
  const options = {
    directory,
    createError: (code: string, message: string) => new IoError(code, message),
  };
  return {
    create() {
      const rows = new SstRows();
      return {
        add: (key, value) => rows.add(key, value),
        finish: (compression) => encodeSst(rows, compression, options).catch(throwFileError),
      };
    },
    open: (content) => openSst(content, options).catch(throwFileError),
  };
}

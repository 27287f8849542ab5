// An open database. Reads of cached data return synchronously. Everything that blocks on the disk
// runs on the addon's threads.

import { encodeBatch } from "./batch.ts";
import { Cursor, type CursorDependencies } from "./cursor.ts";
import type { CreateError } from "./error.ts";
import { type DatabaseHandle, loadNative, type Native, type SnapshotHandle } from "./native.ts";
import {
  type Compression,
  compressions,
  createRocksError,
  nativeOptions,
  type OpenOptions,
} from "./options.ts";
import { packedBytes, packInto, unpack } from "./packed.ts";
import { PagePool } from "./pages.ts";
import { PendingReads } from "./pending-reads.ts";
import type { MeasuredPage, RowsSize } from "./sizes.ts";
import { Snapshot } from "./snapshot.ts";
import { packRewrite, type TableRewrite, type TableSummary } from "./tables.ts";
import { packRead, readBytes, unpackPage, type VisiblePage, type VisibleRead } from "./visible.ts";

/** The size of the buffer that carries a cached read's keys in and, if they fit, its values out. */
const scratchBytes = 64 * 1024;
/** A read of more keys always runs on a thread, because it is slow even if they are cached. */
const keysCachedMax = 512;
/** The size of the length prefix of a row's key. */
const keyLengthBytes = 4;
/** How long a batch that was written at once may stay in the WAL's buffer. */
const bufferedMsMax = 100;

export interface Family {
  readonly name: string;
  /** The column family's ID in write batches. */
  readonly id: number;
}

export interface IterateOptions {
  /** The inclusive lower bound. */
  readonly lower: Uint8Array;
  /** The exclusive upper bound, or null for none. */
  readonly upper: Uint8Array | null;
  /** Iterates from the last key to the first. */
  readonly reverse: boolean;
  /** If null, the cursor takes its own snapshot. */
  readonly snapshot: Snapshot | null;
  /** Returns empty values. */
  readonly keysOnly?: boolean;
  /**
   * An eight-byte big-endian timestamp that selects an MVCC scan: on a column family of TiKV write
   * records, the cursor returns the user keys and values visible at that time. Forward only.
   */
  readonly readTs?: Uint8Array | null;
  /** Limits read-ahead to this many rows. By default a cursor starts with a small page. */
  readonly rowsWanted?: number;
}

/** The key range [lower, upper). */
export interface Bounds {
  readonly lower: Uint8Array;
  readonly upper: Uint8Array;
}

export interface Row {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Counts since opening: `batches` were merged into `groups`, of which `syncs` were synced. */
export interface CommitCounts {
  readonly batches: number;
  readonly groups: number;
  readonly syncs: number;
}

interface DatabaseDeps {
  readonly native: Native;
  readonly handle: DatabaseHandle;
  readonly families: readonly Family[];
  readonly createError: CreateError;
}

/**
 * Opens a database, which may replay its WAL. A directory can be open only once at a time, across
 * and within processes.
 *
 * @throws `locked`; `corrupt`; `io`; `disk-full`; or `invalid` if an option is out of range, the
 * database is missing and `createIfMissing` is false, or it has column families that are not
 * listed.
 */
export async function open(options: OpenOptions): Promise<Database> {
  const checked = nativeOptions(options);
  const createError = options.createError ?? createRocksError;
  const native = await loadNative();
  const handle = await native.open(checked, createError);
  const ids = native.familyIds(handle);
  const families = checked.families.map(({ name }, index) => ({ name, id: ids[index] ?? 0 }));
  return new Database({ native, handle, families, createError }, options.groupsWrites ?? true);
}

const done = Promise.resolve();

/** Up to this size, a loop is cheaper than the view that `copy` creates. */
const loopBytesMax = 64;

// hot path
function copyOf(source: Buffer, start: number, end: number): Buffer {
  const copy = Buffer.allocUnsafe(end - start);
  if (copy.length > loopBytesMax) source.copy(copy, 0, start, end);
  else for (let at = 0; at < copy.length; at++) copy[at] = source[start + at] as number;
  return copy;
}

// hot path
export class Database {
  readonly families: readonly Family[];
  readonly #native: Native;
  readonly #handle: DatabaseHandle;
  readonly #createError: CreateError;
  readonly #familyIndexes: ReadonlyMap<string, number>;
  readonly #cursorDependencies: CursorDependencies;
  readonly #scratch = Buffer.allocUnsafeSlow(scratchBytes);
  readonly #scratchUint32 = new Uint32Array(this.#scratch.buffer);
  readonly #reads = new PendingReads();
  readonly #groupsWrites: boolean;
  #frozen: SnapshotHandle | null = null;
  #kickScheduled = false;
  #walFlushScheduled = false;
  #closed: Promise<void> | null = null;

  /** @internal Use `open`. */
  constructor({ native, handle, families, createError }: DatabaseDeps, groupsWrites = true) {
    this.#groupsWrites = groupsWrites;
    this.families = families;
    this.#native = native;
    this.#handle = handle;
    this.#createError = createError;
    this.#familyIndexes = new Map(families.map(({ name }, index) => [name, index]));
    this.#cursorDependencies = {
      native,
      pages: new PagePool(),
      reads: this.#reads,
      createError,
      database: this,
    };
  }

  /** Returns a copy of the value, or null. A null `snapshot` reads the latest data. */
  get(
    family: string,
    key: Uint8Array,
    snapshot: Snapshot | null,
  ): Buffer | null | Promise<Buffer | null> {
    const index = this.#familyIndex(family);
    const snapshotHandle = this.#snapshotHandle(snapshot);
    this.#checkBytes(key);
    if (key.length > scratchBytes) {
      return this.#reads.track(this.#native.get(this.#handle, index, snapshotHandle, key));
    }
    const scratch = this.#scratch;
    scratch.set(key);
    const got = this.#native.getCached(this.#handle, index, snapshotHandle, scratch, key.length);
    if (got === undefined)
      return this.#reads.track(this.#native.get(this.#handle, index, snapshotHandle, key));
    if (typeof got !== "number") return got;
    return copyOf(scratch, 0, got);
  }

  /**
   * Like `get`, for many keys from one snapshot, in the order of `keys`. The values may share one
   * buffer, so copy any that is retained for long. With `bytesMax`, the result ends early once its
   * values exceed about that size.
   */
  getMany(
    family: string,
    keys: readonly Uint8Array[],
    snapshot: Snapshot | null,
    bytesMax = 0,
  ): (Buffer | null)[] | Promise<(Buffer | null)[]> {
    const index = this.#familyIndex(family);
    const snapshotHandle = this.#snapshotHandle(snapshot);
    for (const key of keys) this.#checkBytes(key);
    if (keys.length === 0) return [];
    const bytes = packedBytes(keys);
    if (keys.length > keysCachedMax || bytes > scratchBytes) {
      return this.#getManyFromDisk(index, keys, snapshotHandle, bytesMax);
    }
    const scratch = this.#scratch;
    packInto(scratch, keys);
    const got = this.#native.getManyCached(
      this.#handle,
      index,
      snapshotHandle,
      scratch,
      bytes,
      keys.length,
      bytesMax,
    );
    if (got === undefined) return this.#getManyFromDisk(index, keys, snapshotHandle, bytesMax);
    const packed = typeof got === "number" ? copyOf(scratch, 0, got) : got;
    return unpack(packed);
  }

  /**
   * Returns a copy of the first row within the bounds, or null. Cheaper than a cursor, most of all
   * within one key's versions in a column family with `hasVersions`.
   */
  first(
    family: string,
    bounds: Bounds,
    snapshot: Snapshot | null,
  ): Row | null | Promise<Row | null> {
    const { lower, upper } = bounds;
    const index = this.#familyIndex(family);
    const snapshotHandle = this.#snapshotHandle(snapshot);
    this.#checkBytes(lower);
    this.#checkBytes(upper);
    if (lower.length + upper.length > scratchBytes) {
      return this.#firstFromDisk(index, bounds, snapshotHandle);
    }
    const scratch = this.#scratch;
    scratch.set(lower);
    scratch.set(upper, lower.length);
    const got = this.#native.firstCached(
      this.#handle,
      index,
      snapshotHandle,
      scratch,
      lower.length,
      upper.length,
    );
    if (got === undefined) return this.#firstFromDisk(index, bounds, snapshotHandle);
    if (got === null) return null;
    const valueStart = keyLengthBytes + (this.#scratchUint32[0] ?? 0);
    return {
      key: copyOf(scratch, keyLengthBytes, valueStart),
      value: copyOf(scratch, valueStart, got),
    };
  }

  /**
   * Reads one page of the rows that are visible at a timestamp, from TiKV's column families `write`
   * and `default`. A page that is returned without a promise is in `memory`. A promised one has its
   * own buffer, unless `keepsMemory` is set. It is larger than `memory` only if its single row is.
   */
  readVisible(
    read: VisibleRead,
    snapshot: Snapshot | null,
    memory: Buffer,
  ): VisiblePage | Promise<VisiblePage> {
    const native = this.#native;
    const at = this.#snapshotHandle(snapshot);
    const writes = this.#familyIndex("write");
    const values = this.#familyIndex("default");
    const bytes = readBytes(read);
    const request = bytes <= scratchBytes ? this.#scratch : Buffer.allocUnsafe(bytes);
    packRead(request, read);
    const isCached =
      !read.isBackground &&
      native.readVisibleCached(this.#handle, at, writes, values, request, bytes, memory);
    if (isCached) return unpackPage(memory);
    const kept = read.keepsMemory === true ? memory : null;
    return this.#reads
      .track(
        native.readVisible(this.#handle, at, writes, values, request, bytes, memory.length, kept),
      )
      .then(unpackPage);
  }

  /**
   * Takes a snapshot without blocking. The caller must release it. With `fillCache: false`, its
   * reads use the block cache but do not add data to it.
   */
  snapshot(options?: { readonly fillCache?: boolean }): Snapshot {
    const handle = this.#native.snapshot(this.#handle, options?.fillCache ?? true, this.#frozen);
    return new Snapshot(this, this.#native, handle);
  }

  /** Opens a cursor over [lower, upper) in bytewise order. The caller must close it. */
  iterate(family: string, options: IterateOptions): Cursor {
    const { lower, upper, reverse, snapshot, keysOnly = false, readTs = null } = options;
    const { rowsWanted = null } = options;
    if (readTs !== null && (readTs.length !== 8 || reverse)) {
      throw this.#createError(
        "invalid",
        "a cursor with readTs must be forward, and readTs must be 8 bytes",
      );
    }
    this.#checkBytes(lower);
    if (upper !== null) this.#checkBytes(upper);
    const handle = this.#native.openCursor(
      this.#handle,
      this.#familyIndex(family),
      this.#snapshotHandle(snapshot),
      lower,
      upper,
      reverse,
      keysOnly,
      readTs,
    );
    return new Cursor(this.#cursorDependencies, handle, rowsWanted);
  }

  /**
   * Atomically writes a batch in RocksDB's format. Batches are applied and resolved in call order,
   * and queued ones are written together. With `sync`, it resolves after this and all earlier
   * batches are on disk. The batch is copied before this returns. With `bufferWal`, a small one
   * without `sync` is usually even written by then, if no other write is pending. It is only in this
   * process's memory for up to 100 ms, and a later write reports a failure to store it.
   *
   * Rejects with `invalid` if the batch is malformed or uses a column family that is not open; with
   * `busy` or `closed`; or with `disk-full` or `io`. After the last two the batch may or may not be
   * present when the database is reopened, and all writes are rejected until then.
   */
  write(batch: Uint8Array, options: { readonly sync: boolean }): Promise<void> {
    this.#checkBytes(batch);
    const written = this.#native.write(this.#handle, batch, options.sync);
    if (written === undefined) {
      if (!this.#walFlushScheduled) setTimeout(this.#flushWal, bufferedMsMax).unref();
      this.#walFlushScheduled = true;
      return done;
    }
    if (!this.#groupsWrites) this.#kick();
    else if (!this.#kickScheduled) {
      this.#kickScheduled = true;
      // Let all writers of this event-loop iteration join the group, since an fsync costs the same
      // for any number.
      setImmediate(this.#kick);
    }
    return written;
  }

  /** Flushes the memtables to SST files. Durability does not need this; the WAL provides it. */
  flush(): Promise<void> {
    return this.#native.flush(this.#handle);
  }

  /**
   * Compacts the files that overlap the bounds, which frees the space of deleted rows that no
   * snapshot needs. It occupies a read thread, and ends early if it fails or the database is closed.
   * With `rewrite`, it also rewrites the files that are already in the last level.
   */
  compact(family: string, bounds: Bounds, options?: { readonly rewrite: boolean }): Promise<void> {
    this.#checkBounds(bounds);
    const { lower, upper } = bounds;
    const rewrite = options?.rewrite ?? false;
    return this.#native.compact(this.#handle, this.#familyIndex(family), lower, upper, rewrite);
  }

  /**
   * Returns the ranges, in ascending order, that still have range tombstones. It first flushes those
   * that are in a memtable. From then on, reads in all other ranges are as cheap as if nothing had
   * been deleted there.
   */
  async findRangeTombstones(family: string): Promise<Bounds[]> {
    const index = this.#familyIndex(family);
    const serial = this.#native.rangeSerial(this.#handle);
    // Batches are written in order, so this waits for the deletions that `serial` counts.
    await this.write(encodeBatch([]), { sync: false });
    return pairUp(await this.#native.refreshDeleted(this.#handle, index, serial));
  }

  /** Returns the first and the last key of each run of small files that `compact` can join. */
  async findSmallFiles(family: string): Promise<Bounds[]> {
    return pairUp(await this.#native.smallFiles(this.#handle, this.#familyIndex(family)));
  }

  /**
   * Measures the first rows of the range on a read thread, in spans of at most `spanMax` or one row. An
   * estimate covers the whole range, from its memtables and samples of its files.
   */
  measure(family: string, bounds: Bounds, spanMax: RowsSize | "estimate"): Promise<MeasuredPage> {
    this.#checkBounds(bounds);
    const limit = (name: keyof RowsSize) =>
      spanMax === "estimate" ? 0 : Math.min(Math.max(1, Math.floor(spanMax[name])), 2 ** 30);
    const range = [this.#handle, this.#familyIndex(family), bounds.lower, bounds.upper] as const;
    return this.#native.measure(...range, limit("bytes"), limit("rows"));
  }

  /** Estimates the bytes that the range takes in SST files, including deleted rows. */
  approximateSize(family: string, bounds: Bounds): Promise<number> {
    this.#checkBounds(bounds);
    const { lower, upper } = bounds;
    return this.#native.approximateSize(this.#handle, this.#familyIndex(family), lower, upper);
  }

  /**
   * Creates a checkpoint: a consistent copy that can be opened on its own. Rejects with `io` if
   * `directory` exists or its parent does not.
   */
  checkpoint(directory: string): Promise<void> {
    return this.#native.checkpoint(this.#handle, directory);
  }

  /** @internal Use `encodeSst`. */
  writeSst(
    path: string,
    { packed, count }: { readonly packed: Buffer; readonly count: number },
    { type, level }: { readonly type: Compression; readonly level: number },
  ): Promise<void> {
    return this.#native.writeSst(this.#handle, path, packed, count, compressions[type], level);
  }

  /**
   * Writes the rows within the bounds to a synced table file for `ingest`, on a read thread. It ends
   * early at about `fileBytesMax`. Returns null, and creates no file, if there are no rows.
   */
  exportTable(
    family: string,
    source: Bounds & { readonly snapshot: Snapshot },
    { path, fileBytesMax }: { readonly path: string; readonly fileBytesMax: number },
  ): Promise<TableSummary | null> {
    this.#checkBounds(source);
    const { lower, upper } = source;
    const index = this.#familyIndex(family);
    const at = this.#snapshotHandle(source.snapshot);
    return this.#native.exportTable(this.#handle, index, at, lower, upper, path, fileBytesMax);
  }

  /** Like `exportTable`, for all the rows of an `SstRows`. */
  buildTable(
    family: string,
    { packed, count }: { readonly packed: Buffer; readonly count: number },
    path: string,
  ): Promise<TableSummary | null> {
    return this.#native.buildTable(this.#handle, this.#familyIndex(family), packed, count, path);
  }

  /** Writes a table for the families `write` and `default` from two open SST files (table_rewrite.h). */
  rewriteTables(
    { writes, values }: { readonly writes: Database; readonly values: Database | null },
    rewrite: TableRewrite,
    paths: readonly [writes: string, values: string],
  ): Promise<(TableSummary | null)[]> {
    const ids = [this.#familyIndex("write"), this.#familyIndex("default")] as const;
    const from = [writes.#handle, values === null ? null : values.#handle] as const;
    return this.#native.rewriteTables(
      this.#handle,
      ...ids,
      ...from,
      ...packRewrite(rewrite, paths),
    );
  }

  /**
   * Moves table files with disjoint keys into the column family, atomically and durably. Their rows
   * replace those of completed writes. A path disappears only after its file is in the database.
   */
  ingest(family: string, paths: readonly string[]): Promise<void> {
    const joined = Buffer.from(paths.join("\0"));
    return this.#native.ingest(this.#handle, this.#familyIndex(family), joined);
  }

  /**
   * Until the returned function is called, reads of the latest data and new snapshots see the current
   * state. Several writes and ingestions then appear at once.
   */
  freezeReads(): () => void {
    if (this.#frozen !== null) throw this.#createError("invalid", "reads are already frozen");
    const frozen = this.snapshot();
    this.#frozen = frozen.handle;
    return () => {
      this.#frozen = null;
      frozen.release();
    };
  }

  /**
   * Returns a RocksDB property such as `rocksdb.stats` or `rocksdb.estimate-num-keys` (see
   * include/rocksdb/db.h), or null for an unknown name.
   */
  property(name: string, family = "default"): Promise<string | null> {
    return this.#native.property(this.#handle, this.#familyIndex(family), name);
  }

  commits(): CommitCounts {
    const [batches, groups, syncs] = this.#native.commits(this.#handle);
    return { batches, groups, syncs };
  }

  /**
   * Rejects new work, finishes accepted work, releases snapshots and cursors, syncs unsynced
   * writes, and closes. Idempotent.
   */
  close(): Promise<void> {
    this.#closed ??= this.#native.close(this.#handle);
    return this.#closed;
  }

  /** True once `close` was called. */
  get isClosed(): boolean {
    return this.#closed !== null;
  }

  /** A token for this thread's read that has waited longest for the disk, or null if none waits. */
  get oldestRead(): object | null {
    return this.#reads.oldest;
  }

  /** Counts a read of a borrowing thread among this thread's, until the promise settles. */
  trackRead(read: Promise<void>): void {
    void this.#reads.track(read);
  }

  async #firstFromDisk(
    family: number,
    { lower, upper }: Bounds,
    snapshot: SnapshotHandle | null,
  ): Promise<Row | null> {
    const row = await this.#reads.track(
      this.#native.first(this.#handle, family, snapshot, lower, upper),
    );
    if (row === null) return null;
    const valueStart = keyLengthBytes + row.readUInt32LE(0);
    return { key: row.subarray(keyLengthBytes, valueStart), value: row.subarray(valueStart) };
  }

  #getManyFromDisk(
    family: number,
    keys: readonly Uint8Array[],
    snapshot: SnapshotHandle | null,
    bytesMax: number,
  ): Promise<(Buffer | null)[]> {
    const packed = Buffer.allocUnsafe(packedBytes(keys));
    packInto(packed, keys);
    return this.#reads
      .track(this.#native.getMany(this.#handle, family, snapshot, packed, keys.length, bytesMax))
      .then(unpack);
  }

  readonly #flushWal = () => {
    this.#walFlushScheduled = false;
    this.#native.flushWal(this.#handle);
  };

  readonly #kick = () => {
    this.#kickScheduled = false;
    this.#native.kick(this.#handle);
  };

  #familyIndex(family: string): number {
    const index = this.#familyIndexes.get(family);
    if (index === undefined)
      throw this.#createError("invalid", `column family ${family} is not open`);
    return index;
  }

  #snapshotHandle(snapshot: Snapshot | null): SnapshotHandle | null {
    if (snapshot === null) return this.#frozen;
    const handle = snapshot.handle;
    if (handle === null) throw this.#createError("invalid", "the snapshot is released");
    if (snapshot.database !== this) {
      throw this.#createError("invalid", "the snapshot belongs to another database");
    }
    return handle;
  }

  #checkBounds({ lower, upper }: Bounds): void {
    this.#checkBytes(lower);
    this.#checkBytes(upper);
    if (Buffer.compare(lower, upper) <= 0) return;
    throw this.#createError("invalid", "the lower bound is above the upper bound");
  }

  #checkBytes(bytes: Uint8Array): void {
    if (bytes instanceof Uint8Array) return;
    throw this.#createError("invalid", `keys and batches must be bytes, not ${typeof bytes}`);
  }
}

function pairUp(keys: readonly Buffer[]): Bounds[] {
  return keys.flatMap((upper, at) =>
    at % 2 === 0 ? [] : { lower: keys[at - 1] as Buffer, upper },
  );
}

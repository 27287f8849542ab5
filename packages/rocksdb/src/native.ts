// Type declarations for the addon, internal to this package. native/*_calls.cc documents each
// function.

import { type CreateError, RocksError } from "./error.ts";
import type { MeasuredPage } from "./sizes.ts";
import type { TableSummary } from "./tables.ts";

export type DatabaseHandle = { readonly brand: "database" };
export type SnapshotHandle = { readonly brand: "snapshot" };
export type CursorHandle = { readonly brand: "cursor" };

export interface NativeFamily {
  readonly name: string;
  readonly writeBufferBytes: number;
  readonly compression: number;
  readonly level0Files: number;
  readonly hasVersions: 0 | 1;
}

export interface NativeOptions {
  readonly path: string;
  readonly families: readonly NativeFamily[];
  readonly createIfMissing: 0 | 1;
  readonly bufferWal: 0 | 1;
  readonly blockCacheBytes: number;
  readonly blockBytes: number;
  readonly fileBytes: number;
  readonly walBytesMax: number;
  readonly writeQueueBytesMax: number;
  readonly logLevel: number;
  readonly bloomBits: number;
  readonly openFilesMax: number;
  readonly backgroundJobs: number;
  readonly readThreads: number;
}

// These functions exceed the usual parameter limit, to avoid allocating an object per call.
export interface Native {
  open(options: NativeOptions, createError: CreateError): Promise<DatabaseHandle>;
  close(database: DatabaseHandle): Promise<void>;
  write(database: DatabaseHandle, batch: Uint8Array, sync: boolean): Promise<void> | undefined;
  kick(database: DatabaseHandle): void;
  flush(database: DatabaseHandle): Promise<void>;
  flushWal(database: DatabaseHandle): void;
  compact(...args: [...FamilyRange, rewrite: boolean]): Promise<void>;
  rangeSerial(database: DatabaseHandle): number;
  refreshDeleted(database: DatabaseHandle, family: number, serial: number): Promise<Buffer[]>;
  measure(...args: [...FamilyRange, spanBytes: number, spanRows: number]): Promise<MeasuredPage>;
  approximateSize(...args: FamilyRange): Promise<number>;
  checkpoint(database: DatabaseHandle, directory: string): Promise<void>;
  writeSst(
    ...args: [
      database: DatabaseHandle,
      path: string,
      packed: Buffer,
      rows: number,
      compression: number,
      level: number,
    ]
  ): Promise<void>;
  ingest(database: DatabaseHandle, family: number, paths: Buffer): Promise<void>;
  exportTable(
    ...args: [...ReadTarget, lower: Uint8Array, upper: Uint8Array, path: string, bytesMax: number]
  ): Promise<TableSummary | null>;
  buildTable(
    ...args: [database: DatabaseHandle, family: number, packed: Buffer, rows: number, path: string]
  ): Promise<TableSummary | null>;
  rewriteTables(
    ...args: [
      ...target: [database: DatabaseHandle, writeFamily: number, valueFamily: number],
      ...source: [writes: DatabaseHandle, values: DatabaseHandle | null],
      ...rewrite: [packed: Buffer, rowBytesMax: number, keyBytesMax: number],
    ]
  ): Promise<(TableSummary | null)[]>;
  smallFiles(database: DatabaseHandle, family: number): Promise<Buffer[]>;
  property(database: DatabaseHandle, family: number, name: string): Promise<string | null>;
  familyIds(database: DatabaseHandle): number[];
  commits(database: DatabaseHandle): [number, number, number];
  version(): string;
  trimAllocator(): boolean;

  getCached(
    ...args: [...ReadTarget, scratch: Buffer, keyBytes: number]
  ): number | Buffer | null | undefined;
  get(...args: [...ReadTarget, key: Uint8Array]): Promise<Buffer | null>;
  getManyCached(
    ...args: [...ReadTarget, scratch: Buffer, packedBytes: number, count: number, bytesMax: number]
  ): number | Buffer | undefined;
  getMany(
    ...args: [...ReadTarget, packedKeys: Buffer, count: number, bytesMax: number]
  ): Promise<Buffer>;
  firstCached(
    ...args: [...ReadTarget, scratch: Buffer, lowerBytes: number, upperBytes: number]
  ): number | null | undefined;
  first(...args: [...ReadTarget, lower: Uint8Array, upper: Uint8Array]): Promise<Buffer | null>;
  snapshot(
    database: DatabaseHandle,
    fillCache: boolean,
    other: SnapshotHandle | null,
  ): SnapshotHandle;
  releaseSnapshot(snapshot: SnapshotHandle): void;

  readVisibleCached(...args: [...VisibleCall, page: Buffer]): true | undefined;
  readVisible(...args: [...VisibleCall, pageBytes: number, memory: Buffer | null]): Promise<Buffer>;

  openCursor(
    ...args: [
      ...ReadTarget,
      lower: Uint8Array,
      upper: Uint8Array | null,
      reverse: boolean,
      keysOnly: boolean,
      readTs: Uint8Array | null,
    ]
  ): CursorHandle;
  aimCursor(
    ...args: [
      cursor: CursorHandle,
      lower: Uint8Array,
      upper: Uint8Array,
      keysOnly: boolean,
      readTs: Uint8Array,
      skip: number,
      drop: number,
      separator: string | null,
    ]
  ): void;
  countCursor(
    ...args: [
      cursor: CursorHandle,
      skip: number,
      limit: number,
      keyPart: Uint8Array,
      partFrom: number,
      valueStart: Uint8Array,
      markEvery: number,
      endsWithPage: boolean,
    ]
  ): void;
  seekCursor(cursor: CursorHandle, key: Uint8Array): void;
  fillCached(cursor: CursorHandle, page: Buffer, rowsMax: number): number | undefined;
  fill(cursor: CursorHandle, page: Buffer, rowsMax: number): Promise<number>;
  closeCursor(cursor: CursorHandle): void;

  shareSnapshot(snapshot: SnapshotHandle): number;
  unshareSnapshot(snapshot: SnapshotHandle): void;
  borrowDatabase(token: number, createError: CreateError): [DatabaseHandle, ...string[]] | null;
  borrowSnapshot(database: DatabaseHandle, token: number): SnapshotHandle | null;
  /** The functions for a borrowed database. It lacks those of native/database_calls.cc. */
  readonly borrower: Native;
}

type FamilyRange = [database: DatabaseHandle, family: number, lower: Uint8Array, upper: Uint8Array];
type ReadTarget = [database: DatabaseHandle, family: number, snapshot: SnapshotHandle | null];
type VisibleCall = [
  database: DatabaseHandle,
  snapshot: SnapshotHandle | null,
  writes: number,
  values: number,
  request: Buffer,
  requestBytes: number,
];

/** The exports of load.mjs. */
interface Loader {
  loadAddon(): Promise<Native>;
}

let loading: Promise<Native> | null = null;

/**
 * Loads the addon, and compiles it first if necessary. Nothing happens before the first call, so a
 * program that opens no database needs neither the addon nor a compiler.
 */
export function loadNative(): Promise<Native> {
  loading ??= import(new URL("../load.mjs", import.meta.url).href)
    .then((loader: Loader) => loader.loadAddon())
    .catch((error: Error) => {
      loading = null;
      throw new RocksError("invalid", error.message);
    });
  return loading;
}

/**
 * Returns the C allocator's free pages to the operating system, and reports whether there were any.
 * Does nothing unless the addon is already loaded.
 */
export async function trimAllocator(): Promise<boolean> {
  return loading !== null && (await loading).trimAllocator();
}

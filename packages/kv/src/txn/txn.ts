// The transaction interface: snapshot isolation over ordered keys. The embedded store, the cluster
// client and the strict store implement it, and all must pass conformance.ts.

import { IoError } from "@sampan/env";

/** A timestamp in the format of TiKV's TSO: physical milliseconds << 18 | logical. */
export type Timestamp = bigint;

export type Key = Uint8Array;

/**
 * Every implementation enforces these limits, so code that works embedded also works on a cluster.
 */
export const transactionAgeMsMax = 10_000;
/** No transaction commits later than this after its start, even if its process was paused. */
export const transactionGoneMs = transactionAgeMsMax + 5_000;
export const transactionKeysMax = 5_000;
export const transactionBytesMax = 4 * 1024 * 1024;
export const snapshotAgeMsMax = 10 * 60_000;
export const keyBytesMax = 4096;
export const scanLimitMax = 10_240;
/** The limit on the keys of one `getMany`. */
export const readKeysMax = 10_240;
/** The limit on the entries that a `count` may skip. */
export const countSkipMax = 2 ** 32 - 1;
export const attemptsMax = 8;

export interface Store {
  /** Present if another server can take over without any call failing, as behind a pooler. */
  readonly history?: StoreHistory | undefined;

  /**
   * Runs `fn` on a snapshot, then commits its writes atomically. After a conflict, `fn` runs again
   * on a new snapshot, up to `attemptsMax` times in all, so it must have no side effects other than
   * its writes. If `fn` throws, the transaction rolls back and the exception is rethrown. The
   * transaction ends with `fn`, and later calls on it fail with `closed`.
   *
   * Exceeding a limit throws a `StoreError`. A store that cannot be read or rejects writes throws
   * an `IoError`. In both cases nothing was or will be written.
   */
  transact<T>(fn: (transaction: Transaction) => Promise<T>): Promise<Outcome<T>>;

  /**
   * Opens a snapshot of the latest state, which includes everything committed before the call, or
   * of the state at `at`. Fails with `snapshot-too-old` if those versions may have been garbage
   * collected, and with `snapshot-too-new` if `at` is in the future. The caller must release it.
   */
  snapshot(at?: Timestamp, options?: SnapshotOptions): Promise<Snapshot>;

  /**
   * Resolves when no transaction that started before the call can still commit, after
   * `transactionGoneMs` at the latest. Use it to be sure that no transaction acts on an older view.
   */
  outlive(): Promise<void>;

  /** Makes all later timestamps greater than this one. Absent if other applications share them. */
  readonly advancePast?: ((timestamp: Timestamp) => Promise<void>) | undefined;

  /**
   * Waits for the transactions in flight, up to their maximum age. One that runs longer commits
   * nothing. Later calls fail with `closed`. Is idempotent.
   */
  close(): Promise<void>;
}

export interface StoreHistory {
  /**
   * `server` changes with every restart or replacement of the server. `timeline` changes if the data
   * may be an earlier state: after a promotion, a point-in-time or forced recovery, or a restored dump.
   * If the server hides it, it changes with `server`. It is null if it could not be read this time.
   */
  identify(): Promise<{ readonly server: string; readonly timeline: string | null }>;
  /** From now on, a request that reaches any other server fails with `ServerChangedError`. */
  pin?(server: string): void;
}

/** The request had no effect. */
export class ServerChangedError extends IoError {}

export interface SnapshotOptions {
  /**
   * Lets the store choose the latest state as late as the first read, which saves a round trip.
   * Until a read has finished, `startTs` may then fail with `order`. Afterwards it may be some
   * seconds behind the wall clock.
   */
  readonly isLazy?: boolean;
}

/** For backups, which may read for longer than `snapshotAgeMsMax`. */
export interface LongSnapshots {
  /**
   * Opens a snapshot of the latest state that does not expire. Old versions accumulate until it is
   * released, or until a few minutes after its process has ended. If the store could not retain
   * them, reads fail with `snapshot-too-old`; they never return an incomplete state.
   */
  longSnapshot(): Promise<Snapshot>;
}

export type Outcome<T> =
  | {
      readonly type: "committed";
      readonly value: T;
      /** Null if nothing was written. */
      readonly commitTs: Timestamp | null;
    }
  /**
   * Nothing was written, because all `attemptsMax` attempts conflicted or the store is overloaded.
   * Respond with 503, or retry later.
   */
  | { readonly type: "contended" }
  /**
   * It is unknown whether the transaction committed. Read the data again before reporting a result.
   */
  | { readonly type: "undetermined" };

/**
 * Keys and values are arbitrary bytes. A value may be empty; a key may not. Arguments are not
 * copied, so they must not change until the call ends or, for a write, until `transact` ends. When
 * a transaction reads its own write, it gets the buffer that it put.
 */
export interface Reader {
  /**
   * The read timestamp: the reader sees everything committed at or before it. A transaction's is
   * unique, and accessing it counts as a read.
   */
  readonly startTs: Timestamp;
  get(key: Key): Promise<Uint8Array | null>;
  /** Reads up to `readKeysMax` keys, and returns the values in the same order. */
  getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]>;
  /**
   * Returns the first `limit` entries of [start, end) in scan order, including the reader's own
   * writes.
   */
  scan(range: Range, options: ScanOptions): Promise<Entry[]>;
}

export interface Range {
  readonly start: Key;
  /** Null means unbounded. */
  readonly end: Key | null;
}

export interface ScanOptions {
  /** 1 to `scanLimitMax`. */
  readonly limit: number;
  /** Scans from the end of the range to its start. */
  readonly reverse?: boolean;
  /** Returns empty values. */
  readonly keysOnly?: boolean;
  /** The range may have many deleted keys to step over, so no other read should wait for this one. */
  readonly mayBeSlow?: boolean;
}

export interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Entries as latin1 strings, one character per byte. An entry has the same index in both arrays.
 */
export interface Latin1Entries {
  readonly keys: readonly string[];
  readonly values: readonly string[];
}

export interface JoinOptions {
  /** 1 to `scanLimitMax`. */
  readonly limit: number;
  /** The number of bytes removed from the start of each key. */
  readonly skip: number;
  /** The number of bytes removed from the end of each key. */
  readonly drop: number;
  /** The ASCII text between two keys. */
  readonly separator: string;
}

export interface CountOptions {
  /** The number of matching entries before the first key returned, 0 to `countSkipMax`. */
  readonly skip: number;
  /** The maximum number of keys returned, 0 to `scanLimitMax`. */
  readonly limit: number;
  /** Counts only the entries whose key contains `bytes` at or after the offset `from`. */
  readonly keyPart?: { readonly from: number; readonly bytes: Uint8Array };
  /**
   * Counts only the entries whose value has this prefix and at most `countedValueBytesMax` bytes.
   */
  readonly valueStart?: Uint8Array;
}

/**
 * Values up to this size are stored inside the write record, so filtering on them costs no lookup.
 */
export const countedValueBytesMax = 255;

export interface CountedKeys {
  /** The number of matching entries in the whole range. */
  readonly total: number;
  /** The requested page of their keys. */
  readonly keys: readonly Uint8Array[];
}

/** Keys joined into one latin1 string, one character per byte. */
export interface JoinedKeys {
  readonly text: string;
  /** The number of keys, including those that trimming left empty. */
  readonly count: number;
}

export interface Snapshot extends Reader {
  /**
   * Like `scan`, for lists of thousands of short entries. It creates no object per entry and takes
   * half the time. Each string retains a whole page of entries in memory, so copy any that are
   * stored.
   */
  scanLatin1(range: Range, options: Omit<ScanOptions, "reverse">): Promise<Latin1Entries>;
  /**
   * Returns the keys of a forward `scan` joined into one string, for lists that are sent unchanged.
   */
  scanJoined(range: Range, options: JoinOptions): Promise<JoinedKeys>;
  /**
   * For paginated lists: returns the number of entries and the keys of one page, at any offset. It
   * scans the whole range, at a few million entries per second, without blocking other requests.
   */
  count(range: Range, options: CountOptions): Promise<CountedKeys>;
  release(): void;
}

export interface Transaction extends Reader {
  put(key: Key, value: Uint8Array): void;
  delete(key: Key): void;
  /**
   * Includes the keys in conflict detection as if they were written, without changing their values.
   * Use it wherever an invariant depends on a key that is only read (write skew).
   *
   * With `hot`, the locks are pessimistic: the transaction first queues for them, and then reads at
   * a timestamp after the wait. This is allowed once, before the first read or write; otherwise it
   * fails with `order`.
   *
   * A holder of pessimistic locks never loses a conflict on those keys. A transaction that writes
   * or locks one of them without having queued waits at its commit until the lock is released. It
   * may get a conflict at any time, and gets one at once if it holds pessimistic locks itself. A
   * holder that expires loses its locks to the next in the queue.
   */
  lock(keys: readonly Key[], options?: { readonly hot?: boolean }): Promise<void>;
}

export type StoreErrorCode =
  /** The transaction wrote more than `transactionKeysMax` keys or `transactionBytesMax` bytes. */
  | "too-large"
  /**
   * The transaction exceeded `transactionAgeMsMax`. Its wait for pessimistic locks is timed
   * separately.
   */
  | "too-old"
  | "key-too-long"
  | "key-empty"
  /** A scan's limit, or the number of keys in a read, is out of range. */
  | "limit"
  /**
   * A pessimistic lock was not the first operation, or was not awaited. Or a lazy snapshot was asked
   * for its timestamp too early.
   */
  | "order"
  /** The store is closed, the snapshot was released, or the transaction has ended. */
  | "closed"
  /** The snapshot has expired, or its versions may have been garbage collected. */
  | "snapshot-too-old"
  /** The snapshot's timestamp is ahead of the store's time. */
  | "snapshot-too-new";

/**
 * A limit was exceeded, or the store is closed. Conflicts are never thrown to callers of
 * `transact`.
 */
export class StoreError extends Error {
  override readonly name = "StoreError";
  readonly code: StoreErrorCode;

  constructor(code: StoreErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

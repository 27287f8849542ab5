// A transaction with explicit begin and commit. Writes are buffered until the commit. Reads see the
// snapshot at its start timestamp, overlaid with its own writes.

import type { Env } from "@sampan/env";
import { type Timestamp, timestampMax, writtenKeyBytesMax } from "../../core/index.ts";
import type { StoredView } from "../../txn/open-transaction.ts";
import { getManyOver, scanOver } from "../../txn/own-writes.ts";
import { WriteBuffer } from "../../txn/write-buffer.ts";
import { type Bytes, bytesOf, type KeyRange, keyAfter, nameOf, rangeOf } from "../keys.ts";
import type { Entry } from "../raw/raw-client.ts";
import { Backoffer } from "../routing/backoffer.ts";
import { type CommitDeps, planOf } from "./commit-plan.ts";
import { Committer } from "./committer.ts";
import { PessimisticLocks } from "./pessimistic-locks.ts";
import { safePointView, watchSafePoint } from "./safe-point-view.ts";
import { TransactionError } from "./transaction-error.ts";
import { View } from "./view.ts";

export interface TransactionOptions {
  /**
   * If true, `getForUpdate` and `lock` lock keys immediately, so the commit does not conflict on
   * them. Otherwise the commit fails with `conflict` if another transaction wrote a key first.
   */
  readonly pessimistic?: boolean;
  /** Cancels the transaction's pending calls, with the signal's reason. */
  readonly signal?: AbortSignal;
}

export interface ScanOptions {
  readonly reverse?: boolean;
  /** Returns empty values. */
  readonly keysOnly?: boolean;
  /** Entries per page, from 1 to 10,240. The default is 256. Pages of large values are shorter. */
  readonly pageEntries?: number;
}

export interface TransactionDeps extends CommitDeps {
  readonly retryTimeoutMs: number;
}

/** Well below TiKV's limits. Split larger work into several transactions. */
const writeLimits = { keysMax: 100_000, bytesMax: 64 * 2 ** 20 };
/** After this long, the pessimistic locks are no longer renewed. */
const livesMsMax = 3_600_000;

interface Begin {
  readonly startTs: Timestamp;
  readonly options: TransactionOptions;
  /** Returns the cluster's current safe point. */
  readonly safePoint: () => Promise<Timestamp>;
}

export class KvTransaction {
  readonly #env: Env;
  readonly #parts: TransactionDeps;
  readonly #options: TransactionOptions;
  readonly #writes: WriteBuffer;
  readonly #view: StoredView;
  /** If its versions were garbage-collected, the transaction could miss both data and conflicts. */
  readonly #checkSafePoint: () => Promise<void>;
  readonly #locks: PessimisticLocks | null;
  #hasEnded = false;

  /** Use `client.begin()` to get an instance. */
  constructor(env: Env, parts: TransactionDeps, begin: Begin) {
    const { startTs, options, safePoint } = begin;
    this.#env = env;
    this.#parts = parts;
    this.#options = options;
    const keyBytesMax = writtenKeyBytesMax - parts.commands.scope.space.all.start.length;
    this.#writes = new WriteBuffer({ ...writeLimits, keyBytesMax });
    const view = new View(env, { ...parts, options: this.#backoffer() }, startTs);
    const moment = { readTs: startTs, isNewest: true };
    this.#checkSafePoint = watchSafePoint({ clock: env.clock, safePoint }, moment, tooOld);
    this.#view = safePointView(view, this.#checkSafePoint);
    const locks = { startTs, livesMs: livesMsMax };
    this.#locks = options.pessimistic === true ? new PessimisticLocks(env, parts, locks) : null;
  }

  get startTs(): Timestamp {
    return this.#view.readTs;
  }

  /** Returns null if the key does not exist. */
  async get(key: Bytes): Promise<Buffer | null> {
    const [value = null] = await this.getMany([key]);
    return value;
  }

  /** Returns the values in the order of `keys`. */
  async getMany(keys: readonly Bytes[]): Promise<(Buffer | null)[]> {
    this.#check();
    const values = await getManyOver(this.#view, this.#writes, keys.map(bytesOf));
    return values.map((value) => (value === null ? null : asBuffer(value)));
  }

  /** Yields entries in key order. */
  async *scan(range: KeyRange, options: ScanOptions = {}): AsyncGenerator<Entry, void, void> {
    const { reverse = false, keysOnly = false, pageEntries = 256 } = options;
    let rest = rangeOf(range);
    for (;;) {
      this.#check();
      const limit = this.#parts.commands.scope.cluster.scans.limit(pageEntries, keysOnly);
      const page = await scanOver(this.#view, this.#writes, rest, { limit, reverse, keysOnly });
      for (const { key, value } of page) yield { key: asBuffer(key), value: asBuffer(value) };
      const last = page.at(-1)?.key;
      if (last === undefined || page.length < limit) return;
      rest = reverse ? { ...rest, end: last } : { ...rest, start: keyAfter(last) };
    }
  }

  put(key: Bytes, value: Bytes): void {
    this.#check();
    this.#writes.put(bytesOf(key), bytesOf(value));
  }

  delete(key: Bytes): void {
    this.#check();
    this.#writes.delete(bytesOf(key));
  }

  /**
   * Includes the keys in conflict detection as if they were written. A pessimistic transaction
   * acquires their locks now and holds them until it ends.
   */
  async lock(keys: readonly Bytes[]): Promise<void> {
    this.#check();
    const own = keys.map(bytesOf);
    const { space } = this.#parts.commands.scope;
    const free = own.filter((key) => this.#locks?.has(space.toWire(key)) === false);
    if (free.length > 0) await this.#take(free);
    for (const key of own) this.#writes.lock(key);
  }

  /**
   * Locks the key and returns its latest value, which may be newer than what `get` returns.
   * Requires a pessimistic transaction.
   */
  async getForUpdate(key: Bytes): Promise<Buffer | null> {
    this.#check();
    const own = bytesOf(key);
    const found = await this.#take([own]);
    const written = this.#writes.get(own);
    this.#writes.lock(own);
    if (written !== null) return written.type === "put" ? asBuffer(written.value) : null;
    return found.get(nameOf(this.#parts.commands.scope.space.toWire(own))) ?? null;
  }

  /**
   * Returns the commit timestamp, or null if nothing was written. Fails with a `TransactionError`,
   * or with an `IoError` if the cluster is unreachable or rejects the request. The transaction may
   * have committed only if the code is `undetermined`.
   */
  async commit(): Promise<Timestamp | null> {
    this.#check();
    this.#hasEnded = true;
    const mutations = this.#writes.sorted();
    if (mutations.length === 0) return null;
    const keys = mutations.map(({ key }) => this.#parts.commands.scope.space.toWire(key));
    const free = keys.filter((key) => this.#locks !== null && !this.#locks.has(key));
    try {
      await this.#checkSafePoint();
      if (free.length > 0) await this.#takeWire(free);
    } catch (error) {
      await this.#locks?.release();
      throw error;
    }
    try {
      const written = { mutations, keys, locks: this.#locks, maxCommitTs: timestampMax };
      const plan = planOf({ startTs: this.startTs, ...written });
      return await new Committer(this.#env, this.#parts).commit(plan, this.#backoffer());
    } finally {
      this.#locks?.stop();
    }
  }

  /** Discards the writes and releases the locks. Does nothing if the transaction has ended. */
  async rollback(): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    await this.#locks?.release();
  }

  #take(keys: readonly Uint8Array[]): Promise<Map<string, Buffer>> {
    const { space } = this.#parts.commands.scope;
    return this.#takeWire(keys.map((key) => space.toWire(key)));
  }

  #takeWire(keys: readonly Uint8Array[]): Promise<Map<string, Buffer>> {
    if (this.#locks === null) {
      throw new TypeError("begin the transaction with { pessimistic: true } to read for update");
    }
    return this.#locks.take(keys, { readTs: null }, new Backoffer(this.#env, this.#backoffer()));
  }

  #backoffer() {
    return { forMs: this.#parts.retryTimeoutMs, signal: this.#options.signal };
  }

  #check(): void {
    if (this.#hasEnded) throw new TransactionError("ended", "the transaction has ended");
  }
}

function tooOld(): TransactionError {
  return new TransactionError(
    "too-old",
    "the transaction is too old: the versions it reads have been garbage collected",
  );
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

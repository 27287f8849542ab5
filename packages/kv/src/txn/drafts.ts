// Drafts of a transaction: trial runs that read its snapshot and keep their writes to themselves until
// one of them is applied. They share a cache, so the store is asked for each key and range only once.

import { OpenTransaction, type StoredView } from "./open-transaction.ts";
import {
  type Entry,
  type Key,
  type Range,
  type ScanOptions,
  StoreError,
  type Transaction,
} from "./txn.ts";
import { keyName } from "./write-buffer.ts";

export interface Draft<T> {
  readonly value: T;
  /** Copies the draft's writes and locks to the transaction. No other draft may run afterwards. */
  apply(): Promise<void>;
}

/** The underlying transaction checks the age at each read and at its commit. */
const stoppedClock = { monotonic: () => 0 };

const origins = new WeakMap<Transaction, Transaction>();

/** Returns the transaction that a draft is of. Any other transaction is its own origin. */
export function originOf(transaction: Transaction): Transaction {
  return origins.get(transaction) ?? transaction;
}

export class Drafts {
  readonly #transaction: Transaction;
  readonly #view: CachedView;

  /** The transaction must have its pessimistic locks, if it needs any, and no writes. */
  constructor(transaction: Transaction) {
    this.#transaction = transaction;
    this.#view = new CachedView(transaction);
  }

  /** Runs `fn` on a new draft, which has the limits of a transaction. Drafts may run concurrently. */
  async run<T>(fn: (draft: Transaction) => Promise<T>): Promise<Draft<T>> {
    const draft = new OpenTransaction({
      clock: stoppedClock,
      start: { view: this.#view, expiresMs: 0 },
      waitInLine: () =>
        Promise.reject(new StoreError("order", "a draft takes no pessimistic locks")),
    });
    origins.set(draft, this.#transaction);
    const apply = async (): Promise<void> => {
      const locked: Key[] = [];
      for (const { type, key, value } of draft.writes.sorted()) {
        if (type === "put") this.#transaction.put(key, value);
        else if (type === "delete") this.#transaction.delete(key);
        else locked.push(key);
      }
      if (locked.length > 0) await this.#transaction.lock(locked);
    };
    try {
      return { value: await draft.run(fn), apply };
    } catch (error) {
      // The transaction may go on without this draft, and must not end with reads in flight.
      await this.#view.idle();
      throw error;
    }
  }
}

interface CachedValue {
  readonly values: Promise<(Uint8Array | null)[]>;
  readonly index: number;
}

interface CachedScan {
  readonly entries: Promise<Entry[]>;
  readonly limit: number;
}

/** It needs no limit of its own, because it ends with the transaction. */
class CachedView implements StoredView {
  readonly readTs: bigint;
  readonly #transaction: Transaction;
  readonly #values = new Map<string, CachedValue>();
  readonly #scans = new Map<string, CachedScan>();
  readonly #reads: Promise<unknown>[] = [];

  constructor(transaction: Transaction) {
    this.#transaction = transaction;
    this.readTs = transaction.startTs;
  }

  async get(key: Key): Promise<Uint8Array | null> {
    return (await this.getMany([key]))[0] ?? null;
  }

  async getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    const names = keys.map(keyName);
    const missing = new Map<string, Key>();
    for (const [index, name] of names.entries()) {
      if (!this.#values.has(name)) missing.set(name, keys[index] as Key);
    }
    if (missing.size > 0) {
      const values = this.#track(this.#transaction.getMany([...missing.values()]));
      for (const [index, name] of [...missing.keys()].entries())
        this.#values.set(name, { values, index });
    }
    const cached = names.map((name) => this.#values.get(name) as CachedValue);
    const reads = [...new Set(cached.map(({ values }) => values))];
    const answers = new Map((await Promise.all(reads)).map((values, at) => [reads[at], values]));
    return cached.map(({ values, index }) => answers.get(values)?.[index] ?? null);
  }

  async scan(range: Range, options: ScanOptions): Promise<Entry[]> {
    const { limit, reverse = false, keysOnly = false } = options;
    const end = range.end === null ? "" : `.${keyName(range.end)}`;
    const name = `${reverse} ${keysOnly} ${range.start.length} ${keyName(range.start)}${end}`;
    let cached = this.#scans.get(name);
    if (cached === undefined || cached.limit < limit) {
      cached = { entries: this.#track(this.#transaction.scan(range, options)), limit };
      this.#scans.set(name, cached);
    }
    return (await cached.entries).slice(0, limit);
  }

  /** Resolves when the reads that have started so far have ended. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#reads);
  }

  #track<T>(read: Promise<T>): Promise<T> {
    this.#reads.push(read);
    return read;
  }
}

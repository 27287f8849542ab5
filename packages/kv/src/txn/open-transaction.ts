// Implements `Transaction` for any store. It overlays the transaction's buffered writes on a
// snapshot view, and rejects calls that are out of order. The store commits the writes.

import { type Clock, unreachable } from "@sampan/env";
import { checkKey, checkReadKeys, checkScan } from "./limits.ts";
import { getManyOver, type StoredReads, scanOver } from "./own-writes.ts";
import {
  type Entry,
  type Key,
  type Range,
  type ScanOptions,
  StoreError,
  type Timestamp,
  type Transaction,
  transactionAgeMsMax,
} from "./txn.ts";
import { WriteBuffer } from "./write-buffer.ts";

export interface StoredView extends StoredReads {
  readonly readTs: Timestamp;
  get(key: Key): Promise<Uint8Array | null>;
}

/** The view that a transaction reads from, and its deadline. */
export interface Start<View extends StoredView> {
  readonly view: View;
  /** The deadline, on the monotonic clock. */
  readonly expiresMs: number;
}

export interface OpenTransactionDeps<Begun> {
  readonly clock: Pick<Clock, "monotonic">;
  readonly start: Begun;
  /**
   * Waits for the pessimistic (hot) locks. Once they are held, it calls `goOn` with a function that
   * creates a new start after the wait. `goOn` fails with `closed` if the transaction has ended
   * meanwhile.
   */
  waitInLine(keys: readonly Key[], goOn: (begin: () => Begun) => void): Promise<void>;
}

type State =
  /** No method has been called yet. */
  | "fresh"
  /** It is waiting for its pessimistic locks, and will read at a timestamp after the wait. */
  | "in-line"
  | "in-use"
  | "ended";

// hot path
export class OpenTransaction<Begun extends Start<StoredView>> implements Transaction {
  readonly writes = new WriteBuffer();
  readonly #deps: OpenTransactionDeps<Begun>;
  #start: Begun;
  #state: State = "fresh";

  constructor(deps: OpenTransactionDeps<Begun>) {
    this.#deps = deps;
    this.#start = deps.start;
  }

  /** For the store's use. It is valid in every state. */
  get start(): Begun {
    return this.#start;
  }

  /** Runs `fn` on this transaction. Afterwards, all reads and writes fail. */
  async run<T>(fn: (transaction: Transaction) => Promise<T>): Promise<T> {
    try {
      return await fn(this);
    } finally {
      this.#state = "ended";
    }
  }

  /** Fails with `too-old`. */
  checkAge(): void {
    if (this.#deps.clock.monotonic() > this.#start.expiresMs) throw transactionTooOld();
  }

  get startTs(): Timestamp {
    this.#use();
    return this.#start.view.readTs;
  }

  async get(key: Key): Promise<Uint8Array | null> {
    this.#use();
    checkKey(key);
    const own = this.writes.get(key);
    if (own === null) return await this.#start.view.get(key);
    return own.type === "put" ? own.value : null;
  }

  async getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    this.#use();
    checkReadKeys(keys);
    return await getManyOver(this.#start.view, this.writes, keys);
  }

  async scan(range: Range, options: ScanOptions): Promise<Entry[]> {
    this.#use();
    checkScan(range, options);
    return await scanOver(this.#start.view, this.writes, range, options);
  }

  put(key: Key, value: Uint8Array): void {
    this.#use();
    this.writes.put(key, value);
  }

  delete(key: Key): void {
    this.#use();
    this.writes.delete(key);
  }

  async lock(keys: readonly Key[], options: { readonly hot?: boolean } = {}): Promise<void> {
    const isFresh = this.#state === "fresh";
    this.#use();
    if (options.hot === true) {
      if (!isFresh)
        throw new StoreError(
          "order",
          "a pessimistic (hot) lock must be the transaction's first operation",
        );
      for (const key of keys) checkKey(key);
      this.#state = "in-line";
      await this.#deps.waitInLine(keys, (begin) => this.#goOn(begin));
    }
    for (const key of keys) this.writes.lock(key);
  }

  #goOn(begin: () => Begun): void {
    if (this.#state !== "in-line") throw transactionEnded();
    this.#start = begin();
    this.#state = "in-use";
  }

  #use(): void {
    switch (this.#state) {
      case "fresh":
        this.#state = "in-use";
        break;
      case "in-use":
        break;
      case "in-line":
        throw new StoreError(
          "order",
          "the transaction is still waiting for its pessimistic (hot) locks",
        );
      case "ended":
        throw transactionEnded();
      default:
        unreachable(this.#state);
    }
    this.checkAge();
  }
}

function transactionEnded(): StoreError {
  return new StoreError("closed", "the transaction has ended");
}

export function transactionTooOld(): StoreError {
  return new StoreError(
    "too-old",
    `the transaction expired: the limit is ${transactionAgeMsMax} ms`,
  );
}

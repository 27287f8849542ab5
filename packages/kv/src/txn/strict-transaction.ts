// The strict store's snapshots and transactions. Any read may be delayed as if by a lock, and
// misuse, such as changed buffers or unfinished reads, fails an assertion.

import { assert } from "@sampan/env";
import {
  type Entry,
  type Key,
  type Range,
  type ScanOptions,
  type Snapshot,
  StoreError,
  type Timestamp,
  type Transaction,
} from "./txn.ts";

/** Waits at random, like a read that meets another transaction's lock. */
export type MeetLock = () => Promise<void>;

export function strictSnapshot(
  inner: Snapshot,
  meetLock: MeetLock,
  onRelease: () => void,
  isLazy: boolean,
): Snapshot {
  let isReleased = false;
  let hasTimestamp = !isLazy;
  const beforeRead = async () => {
    await meetLock();
    hasTimestamp = true;
  };
  return {
    get startTs() {
      assert(hasTimestamp, "a lazy snapshot was asked for its timestamp before its first read");
      return inner.startTs;
    },
    get: async (key) => {
      await beforeRead();
      return inner.get(key);
    },
    getMany: async (keys) => {
      await beforeRead();
      return inner.getMany(keys);
    },
    scan: async (range, options) => {
      await beforeRead();
      return inner.scan(range, options);
    },
    scanLatin1: async (range, options) => {
      await beforeRead();
      return inner.scanLatin1(range, options);
    },
    scanJoined: async (range, options) => {
      await beforeRead();
      return inner.scanJoined(range, options);
    },
    count: async (range, options) => {
      await beforeRead();
      return inner.count(range, options);
    },
    release: () => {
      if (isReleased) return;
      isReleased = true;
      inner.release();
      onRelease();
    },
  };
}

/** A caller's buffer, and a copy of its content at the time of the call. */
interface HandedIn {
  readonly bytes: Uint8Array;
  readonly copy: Uint8Array;
}

/**
 * Passes copies to the inner transaction, as a late commit may run after the caller reuses its
 * bytes.
 */
export class StrictTransaction implements Transaction {
  readonly #inner: Transaction;
  readonly #meetLock: MeetLock;
  readonly #handedIn: HandedIn[] = [];
  #readsInFlight = 0;
  #hasWritten = false;
  #hasEnded = false;

  constructor(inner: Transaction, meetLock: MeetLock) {
    this.#inner = inner;
    this.#meetLock = meetLock;
  }

  get startTs(): Timestamp {
    return this.#inner.startTs;
  }

  get hasWritten(): boolean {
    return this.#hasWritten;
  }

  get(key: Key): Promise<Uint8Array | null> {
    return this.#read(() => this.#inner.get(key));
  }

  getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    return this.#read(() => this.#inner.getMany(keys));
  }

  scan(range: Range, options: ScanOptions): Promise<Entry[]> {
    return this.#read(() => this.#inner.scan(range, options));
  }

  put(key: Key, value: Uint8Array): void {
    this.#checkUse();
    this.#inner.put(this.#track(key), this.#track(value));
    this.#hasWritten = true;
  }

  delete(key: Key): void {
    this.#checkUse();
    this.#inner.delete(this.#track(key));
    this.#hasWritten = true;
  }

  async lock(keys: readonly Key[], options?: { readonly hot?: boolean }): Promise<void> {
    this.#checkUse();
    await this.#inner.lock(
      keys.map((key) => this.#track(key)),
      options,
    );
    this.#hasWritten ||= keys.length > 0;
  }

  /** Called when `fn` has returned or thrown. */
  end(): void {
    this.#hasEnded = true;
  }

  /**
   * Called only if `fn` returned. One that throws may leave reads in flight, as `Promise.all` does.
   */
  checkEnd(): void {
    assert(this.#readsInFlight === 0, `fn ended with ${this.#readsInFlight} reads in flight`);
    for (const { bytes, copy } of this.#handedIn) {
      assert(Buffer.compare(bytes, copy) === 0, "bytes changed after they were written or locked");
    }
  }

  async #read<T>(read: () => Promise<T>): Promise<T> {
    this.#checkUse();
    this.#readsInFlight += 1;
    try {
      await this.#meetLock();
      return await read();
    } finally {
      this.#readsInFlight -= 1;
    }
  }

  #track(bytes: Uint8Array): Uint8Array {
    const copy = Buffer.from(bytes);
    this.#handedIn.push({ bytes, copy });
    return copy;
  }

  /** The inner transaction cannot check this, because it stays open while a late commit waits. */
  #checkUse(): void {
    if (this.#hasEnded) throw new StoreError("closed", "the transaction has ended");
  }
}

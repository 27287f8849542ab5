// The store of one request. It completes the events that the request's transactions write, before they
// commit, so that features need not pass on the client or compare values (ADR 0056).

import type {
  Entry,
  Key,
  Range,
  Reader,
  ScanOptions,
  Store,
  Timestamp,
  Transaction,
} from "@sampan/kv/txn";
import type { EventSource, OutboxEvent } from "./event.ts";
import { addEvents } from "./outbox.ts";
import { outboxRows } from "./tables.ts";

export interface Recorder {
  readonly source: EventSource;
  /** Reads the object that the request changes. It must use only `reader`. */
  readState?(reader: Reader): Promise<unknown>;
  /** Returns the events of a transaction in the same order. If there are none, it may return new ones. */
  describe?(
    events: readonly OutboxEvent[],
    before: unknown,
    after: unknown,
  ): readonly OutboxEvent[];
  onCommit?(commit: { readonly hasWrites: boolean; readonly hasEvents: boolean }): void;
}

export function recordingStore(store: Store, recorder: Recorder): Store {
  return {
    // A registry's store also carries its epochs and master keys.
    ...store,
    snapshot: (at, options) => store.snapshot(at, options),
    outlive: () => store.outlive(),
    close: () => store.close(),
    async transact(body) {
      let hasEvents = false;
      const outcome = await store.transact(async (inner) => {
        const transaction = new RecordingTransaction(inner, recorder);
        const value = await body(transaction);
        hasEvents = await transaction.finish();
        return value;
      });
      if (outcome.type === "contended") return outcome;
      const hasWrites = outcome.type === "undetermined" || outcome.commitTs !== null;
      recorder.onCommit?.({ hasWrites, hasEvents });
      return outcome;
    },
  };
}

const outboxPrefix = Buffer.from(outboxRows.prefix, "latin1");

/**
 * The old state must be read after a pessimistic lock, which has to come first, and before any write.
 * So writes are held back until the body reads again or ends. A body that writes nothing reads no state.
 */
class RecordingTransaction implements Transaction {
  readonly #inner: Transaction;
  readonly #recorder: Recorder;
  readonly #rows: Entry[] = [];
  readonly #held: (() => void)[] = [];
  #before: Promise<unknown> | null = null;

  constructor(inner: Transaction, recorder: Recorder) {
    this.#inner = inner;
    this.#recorder = recorder;
  }

  get startTs(): Timestamp {
    return this.#inner.startTs;
  }

  get(key: Key): Promise<Uint8Array | null> {
    return this.#afterWrites(() => this.#inner.get(key));
  }

  getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    return this.#afterWrites(() => this.#inner.getMany(keys));
  }

  scan(range: Range, options: ScanOptions): Promise<Entry[]> {
    return this.#afterWrites(() => this.#inner.scan(range, options));
  }

  lock(keys: readonly Key[], options?: { readonly hot?: boolean }): Promise<void> {
    return this.#afterWrites(() => this.#inner.lock(keys, options));
  }

  put(key: Key, value: Uint8Array): void {
    if (outboxPrefix.every((byte, index) => key[index] === byte)) this.#rows.push({ key, value });
    else this.#write(() => this.#inner.put(key, value));
  }

  delete(key: Key): void {
    this.#write(() => this.#inner.delete(key));
  }

  /** Writes the completed events. Returns true if there are any. */
  async finish(): Promise<boolean> {
    const { source, readState, describe } = this.#recorder;
    const after = await this.#afterWrites(async () =>
      this.#before === null ? undefined : readState?.(this.#inner),
    );
    const before = this.#before === null ? undefined : await this.#before;
    const written = this.#rows.map(({ value }) => outboxRows.decode(value));
    const events = describe?.(written, before, after) ?? written;
    for (const [index, event] of events.entries()) {
      // The actor of a scan's end is the account that started it, which need not be this client.
      const completed =
        event.type === "scan.finished"
          ? event
          : { ...event, source: { ...source, ...event.source } };
      const row = this.#rows[index];
      if (row === undefined) addEvents(this.#inner, [completed]);
      else this.#inner.put(row.key, outboxRows.encode(completed));
    }
    return events.length > 0;
  }

  #write(write: () => void): void {
    if (this.#recorder.readState === undefined) write();
    else this.#held.push(write);
  }

  /** Calls resume in order, so each sees exactly the writes that were made before it. */
  async #afterWrites<T>(call: () => Promise<T>): Promise<T> {
    const writes = this.#held.splice(0);
    if (writes.length > 0) this.#before ??= this.#recorder.readState?.(this.#inner) ?? null;
    if (this.#before !== null) await this.#before;
    for (const write of writes) write();
    return await call();
  }
}

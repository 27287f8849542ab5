// The metadata that recovery writes to: a store, or in the dry run of a rebuild only a view of one.

import { IoError, ok } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Attempt,
  oneSnapshot,
  type Read,
  runTransaction,
  snapshotPerRead,
} from "../base/index.ts";

export interface Target {
  readonly isDryRun: boolean;
  readonly read: Read;
  /** `body` must be idempotent. A dry run discards its writes. */
  write<T>(body: (transaction: Transaction) => Promise<T>): Promise<T>;
}

/** Runs an idempotent `body`. `purpose` follows "cannot" in the error for a commit that is not confirmed. */
export async function commit<T>(
  store: Store,
  purpose: string,
  body: (transaction: Transaction, attempt: Attempt) => Promise<T>,
): Promise<T> {
  const result = await runTransaction<T, never>(store, async (...run) => ok(await body(...run)));
  if (result.ok) return result.value;
  throw new IoError("unavailable", `cannot ${purpose}: the metadata store is busy`);
}

export function storeTarget(store: Store): Target {
  return {
    isDryRun: false,
    read: snapshotPerRead(store),
    write: (body) => commit(store, "commit", (each) => body(cacheReads(each))),
  };
}

const noRecords: Reader = {
  startTs: 0n,
  get: async () => null,
  getMany: async (keys) => keys.map(() => null),
  scan: async () => [],
};

/** `store` is null if there is no metadata. */
export function dryRunTarget(store: Store | null): Target {
  const read = store === null ? oneSnapshot(noRecords) : snapshotPerRead(store);
  const discardWrites = (reader: Reader): Transaction => ({
    startTs: 0n,
    get: (key) => reader.get(key),
    getMany: (keys) => reader.getMany(keys),
    scan: (range, options) => reader.scan(range, options),
    put: () => undefined,
    delete: () => undefined,
    lock: async () => undefined,
  });
  return {
    isDryRun: true,
    read,
    write: (body) => read((reader) => body(cacheReads(discardWrites(reader)))),
  };
}

const nameOf = (key: Key): string =>
  (Buffer.isBuffer(key) ? key : Buffer.from(key)).toString("latin1");

/** Reads each key only once, so that one request can fetch what a hundred pushes will read. */
function cacheReads(inner: Transaction): Transaction {
  const values = new Map<string, Uint8Array | null>();
  async function getMany(keys: readonly Key[]): Promise<(Uint8Array | null)[]> {
    const unread = new Map<string, Key>();
    const names = keys.map((key) => {
      const name = nameOf(key);
      if (!values.has(name)) unread.set(name, key);
      return name;
    });
    if (unread.size > 0) {
      const found = await inner.getMany([...unread.values()]);
      for (const [index, name] of [...unread.keys()].entries()) {
        if (!values.has(name)) values.set(name, found[index] ?? null);
      }
    }
    return names.map((name) => values.get(name) ?? null);
  }
  return {
    get startTs() {
      return inner.startTs;
    },
    getMany,
    get: async (key) => (await getMany([key]))[0] ?? null,
    scan: (range, options) => inner.scan(range, options),
    lock: (keys, options) => inner.lock(keys, options),
    put(key, value) {
      inner.put(key, value);
      values.set(nameOf(key), value);
    },
    delete(key) {
      inner.delete(key);
      values.set(nameOf(key), null);
    },
  };
}

// Consistent reads outside a transaction.

import type { Reader, Snapshot, Store } from "@sampan/kv/txn";

/** Runs `read` on a snapshot of the latest committed state, and releases the snapshot afterwards. */
export async function withSnapshot<T>(
  store: Store,
  read: (snapshot: Snapshot) => Promise<T>,
): Promise<T> {
  const snapshot = await store.snapshot();
  try {
    return await read(snapshot);
  } finally {
    snapshot.release();
  }
}

/** Runs each read on a reader of the caller's choice, so a long walk need not hold one snapshot. */
export type Read = <T>(body: (reader: Reader) => Promise<T>) => Promise<T>;

/** Takes a new snapshot for each read. */
export function snapshotPerRead(store: Store): Read {
  return (body) => withSnapshot(store, body);
}

/** Runs every read on the caller's snapshot or transaction. */
export function oneSnapshot(reader: Reader): Read {
  return (body) => body(reader);
}

// Consistent reads outside a transaction.

import type { Reader, Snapshot, Store, Timestamp } from "@sampan/kv/txn";

/**
 * Opens a snapshot that includes everything committed before the call. The store may choose its
 * timestamp with the first read, so `startTs` is valid only after that. The caller must release it.
 */
export function openSnapshot(store: Store): Promise<Snapshot> {
  return store.snapshot(undefined, { isLazy: true });
}

/** Returns a timestamp at or above that of every transaction that has started or committed. */
export async function currentTimestamp(store: Store): Promise<Timestamp> {
  const snapshot = await store.snapshot();
  const { startTs } = snapshot;
  snapshot.release();
  return startTs;
}

/** Runs `read` on a snapshot from `openSnapshot`, and releases the snapshot afterwards. */
export async function withSnapshot<T>(
  store: Store,
  read: (snapshot: Snapshot) => Promise<T>,
): Promise<T> {
  const snapshot = await openSnapshot(store);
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

/** Returns the physical part of a timestamp, in milliseconds since the epoch. */
export function millisecondsOf(timestamp: Timestamp): number {
  return Number(timestamp >> 18n);
}

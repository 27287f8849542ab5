// The holds of running backups, and the deletions that wait for them.
//
// A backup commits its hold and then opens its snapshot. A deleter of bytes first commits the
// removal of their record and then looks for holds. If the snapshot refers to the bytes, the removal
// committed after the snapshot, so the deleter sees the hold. Neither side has to wait.
//
// A hold counts for as long as its record exists. An expired one is removed by a transaction that
// conflicts with its renewal, so a successful renewal proves that the hold has never lapsed.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Timestamp } from "@sampan/kv/txn";
import {
  type BlobLocation,
  type CommitFailure,
  checkBlobLocation,
  createOutbox,
  empty,
  fields,
  millisecondsOf,
  runTransaction,
  table,
  text,
  u64,
} from "../../base/index.ts";
import {
  backupHolds,
  type Hold,
  holdFrom,
  holdLifeMs,
  holdsMax,
  listHolds,
} from "../../content/index.ts";
import { incarnationId, noteBackup } from "./origin.store.ts";

export const holdRenewMs = 15_000;

/** The bytes to delete when no older hold remains. */
export const deferredDeletions = table({
  prefix: ["backup", 2],
  key: fields({ startTs: u64, location: text }),
  value: empty,
  name: ({ location }) => `the deferred deletion of the data at ${location}`,
  repair: "delete",
});

export const tooManyMessage =
  `cannot start a backup: ${holdsMax} are running already; wait for one to end ` +
  `(an interrupted one ends after ${holdLifeMs / 1000} s)`;

/** Also writes the backup's entry in the audit log. */
export function createHold(
  env: Env,
  store: Store,
  { id, actor }: { readonly id: string; readonly actor: string },
): Promise<Result<null, { readonly code: "too-many" } | CommitFailure>> {
  const ids = { installation: env.random.uuid(), incarnation: env.random.uuid() };
  return runTransaction<null, { readonly code: "too-many" }>(store, async (transaction) => {
    // Creations queue on this key, so that together they cannot exceed the limit.
    await transaction.lock([incarnationId.key(null)], { hot: true });
    if (await hasHold(transaction, id)) return ok(null);
    if ((await listHolds(transaction)).length >= holdsMax) return err({ code: "too-many" });
    await noteBackup(transaction, ids);
    backupHolds.put(transaction, id, holdFrom(transaction, String(transaction.startTs)));
    createOutbox(transaction, { actor, occurredMs: env.clock.now() }).add({
      type: "managed",
      resource: "backup",
      operation: "create",
      name: id,
      project: null,
    });
    return ok(null);
  });
}

export function renewHold(
  store: Store,
  id: string,
): Promise<Result<null, { readonly code: "lapsed" } | CommitFailure>> {
  return runTransaction<null, { readonly code: "lapsed" }>(store, async (transaction) => {
    const hold = await backupHolds.get(transaction, id);
    if (hold === null) return err({ code: "lapsed" });
    backupHolds.put(transaction, id, holdFrom(transaction, hold.sinceTs));
    return ok(null);
  });
}

export function deleteHold(store: Store, id: string): Promise<Result<null, CommitFailure>> {
  return deleteKeys(store, [backupHolds.key(id)]);
}

export async function hasHold(reader: Reader, id: string): Promise<boolean> {
  return backupHolds.has(reader, id);
}

export function lapsedMessage(id: string): string {
  return (
    `backup ${id} is no longer running: it was ended, or its hold was not renewed for ` +
    `${holdLifeMs / 1000} s, so its blobs may have been deleted; run the backup again`
  );
}

export async function listExpiredHolds(reader: Reader): Promise<Hold[]> {
  const holds = await listHolds(reader);
  return holds.filter(({ expiresMs }) => expiresMs < millisecondsOf(reader.startTs));
}

/** Returns the number of holds that were deleted. */
export function deleteExpiredHolds(store: Store): Promise<Result<number, CommitFailure>> {
  return runTransaction<number, never>(store, async (transaction) => {
    const expired = await listExpiredHolds(transaction);
    for (const { id } of expired) backupHolds.delete(transaction, id);
    return ok(expired.length);
  });
}

/** Queues the deletion of bytes whose records are already gone. */
export function deferDeletions(
  store: Store,
  locations: readonly BlobLocation[],
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    for (const location of locations) {
      deferredDeletions.put(transaction, { startTs: transaction.startTs, location }, true);
    }
    return ok(null);
  });
}

export interface DueDeletion {
  readonly key: Key;
  readonly location: BlobLocation;
}

/**
 * Lists the deletions that were deferred before the oldest hold was taken. No running backup refers
 * to their bytes, so backups that overlap without a gap do not stop deletions for good.
 */
export async function listDueDeletions(reader: Reader, limit: number): Promise<DueDeletion[]> {
  let oldestTs: Timestamp | null = null;
  for (const hold of await listHolds(reader)) {
    const sinceTs = BigInt(hold.sinceTs);
    if (oldestTs === null || sinceTs < oldestTs) oldestTs = sinceTs;
  }
  const range = { ...deferredDeletions.range() };
  if (oldestTs !== null) range.end = deferredDeletions.range({ startTs: oldestTs }).start;
  const entries = await reader.scan(range, { limit, keysOnly: true });
  return entries.map(({ key }) => ({
    key,
    location: checkBlobLocation(deferredDeletions.idOf(key).location),
  }));
}

export function deleteKeys(
  store: Store,
  keys: readonly Key[],
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    for (const key of keys) transaction.delete(key);
    return ok(null);
  });
}

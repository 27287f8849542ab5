// Keeps GC from removing a commit record that a lock still depends on: without the record of its
// primary, a committed lock would be rolled back. The safe point does not ensure that, because client-go
// resolves only the locks of its own keyspace before it advances the safe point of all.

import { dataRange, earliest, resolvedBelow, type Timestamp } from "../core/index.ts";
import { walkStoredLocks } from "./transactional/stored-locks.ts";
import type { TxnScheduler } from "./transactional/txn-scheduler.ts";

/** Lowers a safe point below the commit of every transaction that may have a locked write. */
export async function limitToLocks(
  { engine, env, locks, safePoint: { clusterSafeTs } }: TxnScheduler,
  safePoint: Timestamp,
): Promise<Timestamp> {
  if (clusterSafeTs !== null) return earliest(safePoint, clusterSafeTs);
  let limit = safePoint;
  const range = { ...dataRange(Buffer.alloc(0), null), snapshot: null };
  await walkStoredLocks({ engine, clock: env.clock, locks }, range, ({ lock }) => {
    limit = earliest(limit, resolvedBelow(lock));
    return true;
  });
  return limit;
}

// The isolation level RCCheckTS. A READ COMMITTED statement of TiDB then reads at an old timestamp, and
// relies on the store to report anything newer as a write conflict. It retries with a new timestamp.

import type { Clock } from "@sampan/env";
import {
  decodeDataKey,
  decodeVersionKey,
  decodeWrite,
  type Key,
  type Timestamp,
} from "../../core/index.ts";
import type { ReadRange } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import {
  type Context,
  IsolationLevel,
  type KeyError,
  WriteConflictReason,
} from "../../proto/kvrpcpb.ts";
import type { EngineView } from "./engine-view.ts";
import { readLock } from "./record-reader.ts";
import { walkRows } from "./row-walk.ts";
import { boundsOf, lookupsPerTurn, type ReadLocks } from "./snapshot-reader.ts";
import { keyOf, namesWithin } from "./sorted-names.ts";
import { malformed, walkLocks } from "./stored-rows.ts";

export function checksNewer(context: Context | null): boolean {
  return context?.isolationLevel === IsolationLevel.rcCheckTs;
}

/** Returns the conflict for a put or delete in the ranges that is after `readTs` or not yet committed. */
export async function findNewer(
  { view, clock }: { readonly view: EngineView; readonly clock: Clock },
  { readTs, locks }: { readonly readTs: Timestamp; readonly locks: ReadLocks },
  ranges: readonly ReadRange[],
): Promise<Draft<KeyError> | null> {
  let error: Draft<KeyError> | null = null;
  const check = (
    key: Key,
    change: { type: string; startTs: Timestamp },
    conflictCommitTs: Timestamp,
  ) => {
    if (change.type !== "put" && change.type !== "delete") return true;
    const times = { startTs: readTs, conflictTs: change.startTs, conflictCommitTs };
    const hex = Buffer.from(key).toString("hex");
    error = {
      conflict: { ...times, key, reason: WriteConflictReason.rcCheckTs },
      retryable: `write conflict (RcCheckTs): key ${hex} changed after ${readTs}`,
    };
    return false;
  };
  const parts = { engine: view, clock };
  let lookups = 0;
  for (const bounds of ranges.map(boundsOf)) {
    const range = { ...bounds, reverse: false, snapshot: view.snapshot };
    if (locks.lockedKeys === null) {
      await walkLocks(parts, range, ({ key, lock }) => check(key, lock, 0n));
    }
    for (const locked of namesWithin(locks.lockedKeys ?? [], bounds, false)) {
      if (++lookups % lookupsPerTurn === 0) await clock.sleep(0);
      const name = keyOf(locked);
      const [key, lock] = [decodeDataKey(name), readLock(await view.get("lock", name))];
      if (!key.ok) throw malformed(name);
      if (lock !== null && !check(key.value, lock, 0n)) break;
    }
    await walkRows(parts, { ...range, family: "write" }, (row) => {
      const version = decodeVersionKey(row.key);
      if (version.ok && version.value.timestamp <= readTs) return error === null;
      const write = decodeWrite(row.value);
      if (!version.ok || !write.ok) throw malformed(row.key);
      return check(version.value.key, write.value, version.value.timestamp);
    });
    if (error !== null) break;
  }
  return error;
}

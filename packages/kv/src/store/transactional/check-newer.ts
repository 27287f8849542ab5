// The isolation level RCCheckTS. A READ COMMITTED statement of TiDB then reads at an old timestamp, and
// relies on the store to report anything newer as a write conflict. It retries with a new timestamp.

import type { Clock } from "@sampan/env";
import {
  type DataRange,
  decodeVersionKey,
  decodeWrite,
  type Key,
  type Timestamp,
} from "../../core/index.ts";
import type { EngineReader, EngineSnapshot } from "../../engine/engine.ts";
import type { Draft } from "../../proto/codec.ts";
import {
  type Context,
  IsolationLevel,
  type KeyError,
  WriteConflictReason,
} from "../../proto/kvrpcpb.ts";
import { malformed, walkLocks } from "./read-view.ts";
import { walkRows } from "./row-walk.ts";

export function checksNewer(context: Context | null): boolean {
  return context?.isolationLevel === IsolationLevel.rcCheckTs;
}

/** Returns the conflict for a put or delete in the ranges that is after `readTs` or not yet committed. */
export async function findNewer(
  parts: { readonly engine: EngineReader; readonly clock: Clock },
  { readTs, snapshot }: { readonly readTs: Timestamp; readonly snapshot: EngineSnapshot },
  ranges: readonly DataRange[],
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
  for (const bounds of ranges) {
    const range = { ...bounds, reverse: false, snapshot };
    await walkLocks(parts, range, ({ key, lock }) => check(key, lock, 0n));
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

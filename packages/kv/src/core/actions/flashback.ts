// Returns a key to the state that it had at an earlier version, by committing that state again. The
// history in between stays readable (TiKV's txn/actions/flashback_to_version.rs).

import { versionKey } from "../data-key.ts";
import { type Modify, putWrite } from "../modify.ts";
import type { Key } from "../mutation.ts";
import type { MvccReader } from "../mvcc-reader.ts";
import { err, ok, type Result } from "../result.ts";
import { type Timestamp, timestampMax } from "../timestamp.ts";
import { visiblePut } from "../visible-put.ts";
import { newWrite } from "../write-record.ts";
import type { CommitTimes } from "./commit.ts";

export interface FlashbackTimes extends CommitTimes {
  readonly version: Timestamp;
}

export interface FlashbackChange {
  readonly record: Modify;
  /**
   * The key of the old value in the default CF, or null if it has none. The caller must copy that
   * value to `startTs` no later than it writes the record.
   */
  readonly valueKey: Buffer | null;
}

/** Another transaction's change would hide the flashback's. */
export interface LaterCommit {
  readonly code: "later-commit";
  readonly key: Key;
  readonly commitTs: Timestamp;
}

/**
 * Returns null if the key needs no change, so repeating a flashback is harmless. The key must not be
 * locked.
 */
export function flashback(
  reader: MvccReader,
  key: Key,
  { version, startTs, commitTs }: FlashbackTimes,
): Result<FlashbackChange | null, LaterCommit> {
  const old = visiblePut(reader, key, version);
  const current = visiblePut(reader, key, timestampMax);
  if (old?.commitTs === current?.commitTs || current?.write.startTs === startTs) return ok(null);
  const atCommit = visiblePut(reader, key, commitTs - 1n);
  if (atCommit?.commitTs !== current?.commitTs) {
    const newest = reader.seekWrite(key, timestampMax);
    return err({ code: "later-commit", key, commitTs: newest?.commitTs ?? 0n });
  }
  const shortValue = old?.write.shortValue ?? null;
  const write = newWrite(old === null ? "delete" : "put", startTs, shortValue);
  const valueKey = old === null || shortValue !== null ? null : versionKey(key, old.write.startTs);
  return ok({ record: putWrite(key, commitTs, write), valueKey });
}

// The reads that an action may make. Core is synchronous, so the caller must have the rows in
// memory. They must come from one consistent state, and the caller must hold the key's latch until
// it has written the action's changes.

import type { Lock } from "./lock-record.ts";
import type { Key } from "./mutation.ts";
import { type Timestamp, timestampMax } from "./timestamp.ts";
import type { Write } from "./write-record.ts";

export interface MvccReader {
  lock(key: Key): Lock | null;
  /** Returns the key's newest write record at or before `timestamp`. */
  seekWrite(key: Key, timestamp: Timestamp): CommittedWrite | null;
  /** Returns true only if all the key's write records are older than `timestamp`. It does not seek. */
  areWritesBefore?(key: Key, timestamp: Timestamp): boolean;
}

export interface CommittedWrite {
  readonly commitTs: Timestamp;
  readonly write: Write;
}

/**
 * Returns the key's newest write record, or null if it has none at or after `timestamp`. Most keys have
 * none since a transaction's start, and a store can tell that without a seek.
 */
export function newestWriteSince(
  reader: MvccReader,
  key: Key,
  timestamp: Timestamp,
): CommittedWrite | null {
  if (reader.areWritesBefore?.(key, timestamp) === true) return null;
  const newest = reader.seekWrite(key, timestampMax);
  return newest !== null && newest.commitTs >= timestamp ? newest : null;
}

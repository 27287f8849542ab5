// The second phase of a commit: it turns a lock into a write record. The transaction is committed
// once its primary has that record.

import type { Lock } from "../lock-record.ts";
import { deleteLock, type Modify, putWrite } from "../modify.ts";
import type { Key } from "../mutation.ts";
import type { MvccReader } from "../mvcc-reader.ts";
import { err, ok, type Result } from "../result.ts";
import type { Timestamp } from "../timestamp.ts";
import { transactionRecord } from "../transaction-record.ts";
import type { Write, WriteType } from "../write-record.ts";

export interface CommitTimes {
  readonly startTs: Timestamp;
  readonly commitTs: Timestamp;
}

export type CommitError =
  /** The key was rolled back or never prewritten. */
  | ({ readonly code: "lock-not-found"; readonly key: Key } & CommitTimes)
  /** A reader has pushed min_commit_ts. The client must fetch a new commit_ts. */
  | ({
      readonly code: "commit-ts-expired";
      readonly key: Key;
      readonly minCommitTs: Timestamp;
    } & CommitTimes)
  | ({ readonly code: "commit-ts-too-small"; readonly key: Key } & CommitTimes)
  /** The key is locked pessimistically but was not prewritten. */
  | ({ readonly code: "lock-type-mismatch"; readonly key: Key } & CommitTimes);

/** Returns no changes if the key is already committed, so a retry is harmless. */
export function commit(
  reader: MvccReader,
  key: Key,
  times: CommitTimes,
): Result<Modify[], CommitError> {
  const { startTs, commitTs } = times;
  if (commitTs <= startTs) return err({ code: "commit-ts-too-small", key, ...times });
  const lock = reader.lock(key);
  if (lock === null || lock.startTs !== startTs) {
    const record = transactionRecord(reader, key, startTs);
    if (record.type === "committed") return ok([]);
    return err({ code: "lock-not-found", key, ...times });
  }
  const type = committedType(lock);
  if (type === null) return err({ code: "lock-type-mismatch", key, ...times });
  if (commitTs < lock.minCommitTs) {
    return err({ code: "commit-ts-expired", key, minCommitTs: lock.minCommitTs, ...times });
  }
  const write: Write = {
    type,
    startTs,
    shortValue: lock.shortValue,
    // The lock may record the rollback of another transaction whose start_ts equals this commit_ts.
    overlappedRollback: lock.rollbackTs.includes(commitTs),
    gcFence: null,
    lastChange: lock.lastChange,
    source: lock.source,
  };
  return ok([putWrite(key, commitTs, write), deleteLock(key)]);
}

function committedType(lock: Lock): WriteType | null {
  return lock.type === "pessimistic" || lock.type === "shared" ? null : lock.type;
}

// The prewrite of a pipelined transaction, which sends its changes while it still runs (TiKV's
// txn/commands/flush.rs). It may send a key again with a higher generation, which replaces its lock.

import type { Lock } from "../lock-record.ts";
import { deleteValue, type Modify, putLock } from "../modify.ts";
import { type Key, longValueOf, type Mutation } from "../mutation.ts";
import type { MvccReader } from "../mvcc-reader.ts";
import { err, ok, type Result } from "../result.ts";
import { latest, type Timestamp, timestampMax } from "../timestamp.ts";
import { transactionRecord } from "../transaction-record.ts";
import { lastChangeBefore, visiblePut } from "../visible-put.ts";
import {
  checkPrewrite,
  lockModifies,
  type PrewriteError,
  type PrewriteOptions,
  prewriteLock,
} from "./prewrite.ts";

export interface FlushOptions
  extends Pick<PrewriteOptions, "minCommitTs" | "primary" | "startTs" | "ttlMs"> {
  /** It starts at 1, and rises with each flush of the transaction. */
  readonly generation: bigint;
  /** The key must have no value, counting the transaction's earlier flushes. */
  readonly shouldNotExist: boolean;
}

export type FlushError =
  | PrewriteError
  | { readonly code: "already-exists"; readonly key: Key; readonly existingStartTs: Timestamp };

/** The size is unknown. With a small one, clients would resolve the locks one by one. */
const transactionSize = 2n ** 64n - 1n;

/** Returns no changes for a request that is repeated, or that a later one has overtaken. */
export function flush(
  reader: MvccReader,
  mutation: Mutation,
  options: FlushOptions,
): Result<Modify[], FlushError> {
  const { key } = mutation;
  const { startTs, generation } = options;
  const held = reader.lock(key);
  const own = held?.startTs === startTs && held.type !== "pessimistic" ? held : null;
  if (own !== null && own.generation >= generation) return ok([]);
  // Readers can push only a min_commit_ts that is set.
  const minCommitTs = latest(options.minCommitTs, startTs + 1n);
  const asked = { ...options, minCommitTs, transactionSize, pessimistic: null, asyncCommit: null };
  const refusal = own === null ? checkPrewrite(reader, key, asked, held) : null;
  if (refusal !== null) {
    return transactionRecord(reader, key, startTs).type === "committed" ? ok([]) : err(refusal);
  }
  const existingStartTs = options.shouldNotExist ? writerOfValue(reader, key, own) : null;
  if (existingStartTs !== null) return err({ code: "already-exists", key, existingStartTs });
  // Locking a key must not undo the transaction's change to it.
  if (own !== null && mutation.type === "lock") return ok([putLock(key, { ...own, generation })]);
  const lastChange = lastChangeBefore(reader, mutation, null);
  const lock = { ...prewriteLock(mutation, asked, { held: own, lastChange }), generation };
  const hadLongValue = own?.type === "put" && own.shortValue === null;
  const unused = hadLongValue && longValueOf(mutation) === null ? [deleteValue(key, startTs)] : [];
  return ok([...lockModifies(mutation, lock), ...unused]);
}

/** Returns the start_ts of the key's value as the transaction sees it, or null if it has none. */
function writerOfValue(reader: MvccReader, key: Key, own: Lock | null): Timestamp | null {
  if (own?.type === "put") return own.startTs;
  if (own?.type === "delete") return null;
  return visiblePut(reader, key, timestampMax)?.write.startTs ?? null;
}

// One-phase commit: all keys are in one region and one batch, so no lock is ever visible. The
// embedded store always commits this way. The records are the same as after a two-phase commit.

import { assert } from "../assertion.ts";
import { type LastChange, lastChangeUnknown } from "../last-change.ts";
import { type Modify, putValue, putWrite } from "../modify.ts";
import { longValueOf, type Mutation, shortValueOf } from "../mutation.ts";
import { type MvccReader, newestWriteSince } from "../mvcc-reader.ts";
import { err, ok, type Result } from "../result.ts";
import { lastChangeBefore } from "../visible-put.ts";
import { newWrite } from "../write-record.ts";
import { checkConflict, type Locked, type WriteConflict } from "./check-conflict.ts";
import type { CommitTimes } from "./commit.ts";

export type OnePhaseError = WriteConflict | Locked;

/** Returns the changes for all mutations, or the first lock or conflict. Keys must be unique. */
export function onePhaseCommit(
  reader: MvccReader,
  mutations: readonly Mutation[],
  times: CommitTimes,
): Result<Modify[], OnePhaseError> {
  const modifies: Modify[] = [];
  for (const mutation of mutations) {
    const { key } = mutation;
    const lock = reader.lock(key);
    if (lock !== null) return err({ code: "locked", key, lock });
    const conflict = checkConflict(
      newestWriteSince(reader, key, times.startTs),
      key,
      times.startTs,
    );
    if (conflict !== null) return err(conflict);
    const lastChange = lastChangeBefore(reader, mutation, null);
    modifies.push(...onePhaseModifies(mutation, times, lastChange));
  }
  return ok(modifies);
}

/** Returns the changes for one conflict-free mutation. `lastChange` is for a lock mutation. */
export function onePhaseModifies(
  mutation: Mutation,
  times: CommitTimes,
  lastChange: LastChange = lastChangeUnknown,
): Modify[] {
  const { startTs, commitTs } = times;
  assert(
    commitTs > startTs,
    "one-phase commit: the commit timestamp must be after the start timestamp",
  );
  const write = newWrite(mutation.type, startTs, shortValueOf(mutation));
  const record = lastChange === lastChangeUnknown ? write : { ...write, lastChange };
  const modifies = [putWrite(mutation.key, commitTs, record)];
  const longValue = longValueOf(mutation);
  if (longValue !== null) modifies.push(putValue(mutation.key, startTs, longValue));
  return modifies;
}

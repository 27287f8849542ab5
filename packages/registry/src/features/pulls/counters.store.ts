// Detects lost pulls. A process has a record here from before it serves its first pull until it has
// written its last. A record that no running process owns therefore shows that pulls may have been
// lost: its process crashed, or the store was restored from a backup.

import { ok, type Result } from "@sampan/env";
import type { Key, Reader, Store, Transaction } from "@sampan/kv/txn";
import { mayBeBehindReplica, noteLostVersions } from "../../content/tags/tag-versions.ts";
import { forgetSightings } from "../../meta/ages/ages.ts";
import { allManifestsRange } from "../../meta/keys.ts";
import { type CommitFailure, runTransaction } from "../../meta/outcome.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import type { PullLoss } from "../retention/evaluation.core.ts";
import {
  counterKey,
  countersRange,
  earlierLossesKey,
  flushRequestKey,
  pullLossKey,
} from "./pull-keys.store.ts";
import { decodeNumber, putNumber } from "./pull-records.store.ts";

const version = 1;
/** More records than this are read in a later call, after the first have been removed. */
const countersMax = 4_000;
/** Beyond this number, the earlier losses are thinned out, which can only retain more. */
const earlierLossesMax = 200;

export interface CounterRecord {
  readonly instance: string;
  /** Differs after a restart. */
  readonly process: string;
  /** Increases with each batch of pulls that the process has written. */
  readonly writes: number;
  /** The process has written all pulls that it served before this flush request. */
  readonly request: number;
  /** The process keeps the list index in step with its pulls and reads staged uploads, unlike 0.3.0. */
  readonly movesRows?: true;
  /** The newest format that the process can open. Absent up to 0.4.0. */
  readonly format?: number;
  /** The IDs of the master keys in the process's key file. */
  readonly masterKeys?: readonly string[];
}

export interface CheckIn {
  readonly record: CounterRecord;
  /** The `writes` of the process's last check-in, or null if this is its first. */
  readonly writesBefore: number | null;
  /** Why the process has dropped pulls, if it has. */
  readonly dropped: string | null;
  /** Removes the record, because the process has stopped and written everything. */
  readonly isLast: boolean;
  readonly nowMs: number;
}

/** Returns null if no loss was ever detected. */
export async function readPullLoss(reader: Reader): Promise<PullLoss | null> {
  const [value, earlierMs] = await Promise.all([reader.get(pullLossKey()), readEarlier(reader)]);
  const loss = value === null ? null : decodeJson<PullLoss>(value, version);
  return loss === null || loss.untilMs === 0 ? null : { ...loss, earlierMs: earlierMs ?? [] };
}

/** Returns null after a restore, because a backup leaves the record out. */
async function readEarlier(reader: Reader): Promise<number[] | null> {
  const value = await reader.get(earlierLossesKey());
  return value === null ? null : decodeJson<{ times: number[] }>(value, version).times;
}

/** Returns true if a process has recorded pulls in this store before. */
export async function hasCountedPulls(reader: Reader): Promise<boolean> {
  return (await reader.get(pullLossKey())) !== null;
}

export async function putLoss(
  transaction: Transaction,
  {
    untilMs,
    reason,
    isCrash,
  }: Pick<PullLoss, "untilMs" | "reason"> & { readonly isCrash: boolean },
): Promise<void> {
  const [last, earlier] = await Promise.all([readPullLoss(transaction), readEarlier(transaction)]);
  const times = isCrash && last !== null && earlier !== null ? [...earlier, last.untilMs] : [];
  if (times.length > earlierLossesMax) {
    const gaps = times.slice(1).map((each, index) => each - (times[index] ?? 0));
    times.splice(gaps.indexOf(Math.min(...gaps)) + 1, 1);
  }
  transaction.put(earlierLossesKey(), encodeJson(version, { times }));
  const loss = { untilMs: Math.max(untilMs, last?.untilMs ?? 0), reason };
  transaction.put(pullLossKey(), encodeJson(version, loss));
  if (loss.untilMs > untilMs) await forgetSightings(transaction, [loss.untilMs]);
}

async function readCounter(reader: Reader, key: Key): Promise<CounterRecord | null> {
  const value = await reader.get(key);
  return value === null ? null : decodeJson<CounterRecord>(value, version);
}

/** Writes the process's record. Returns the reason if it also recorded a loss, or else null. */
export function checkIn(
  store: Store,
  given: CheckIn,
): Promise<Result<string | null, CommitFailure>> {
  const key = counterKey(given.record.instance);
  return runTransaction<string | null, never>(store, async (transaction, attempt) => {
    const stored = await readCounter(transaction, key);
    if (given.isLast && attempt.mayBeDone && stored === null) return ok(null);
    let reason = given.dropped ?? lossShownBy(stored, given);
    if (given.writesBefore === null && (await transaction.get(pullLossKey())) === null) {
      const some = await transaction.scan(allManifestsRange(null), { limit: 1, keysOnly: true });
      if (some.length === 0) await putLoss(transaction, { untilMs: 0, reason: "", isCrash: false });
      else reason = "the previous release did not count pulls through agents and proxy caches";
    }
    if (given.writesBefore === null) await allowForLostPushes(transaction, given.nowMs);
    const isCrash = given.dropped === null && given.writesBefore === null;
    if (reason !== null) await putLoss(transaction, { untilMs: given.nowMs, reason, isCrash });
    if (given.isLast) transaction.delete(key);
    else transaction.put(key, encodeJson(version, given.record));
    return ok(reason);
  });
}

/**
 * A record that exists at a start may be a crashed registry's. The store may then have lost its last
 * pushes unnoticed, although they reached a replica (docs/adr/0050-lost-commits.md).
 */
async function allowForLostPushes(transaction: Transaction, nowMs: number): Promise<void> {
  const records = await transaction.scan(countersRange(), { limit: 1, keysOnly: true });
  if (records.length > 0 && !(await mayBeBehindReplica(transaction, nowMs)))
    noteLostVersions(transaction, nowMs);
}

function lossShownBy(stored: CounterRecord | null, given: CheckIn): string | null {
  const { record, writesBefore } = given;
  if (stored !== null && stored.process !== record.process) {
    return `registry ${record.instance} did not stop cleanly, or was restored from a backup`;
  }
  if (writesBefore === null || (stored !== null && stored.writes >= writesBefore)) return null;
  return `registry ${record.instance} lost contact with the store, or the store lost its writes`;
}

export async function readFlushRequest(reader: Reader): Promise<number> {
  return decodeNumber(await reader.get(flushRequestKey()));
}

/** Asks every process to write its pulls. Returns the number of the request. */
export function requestFlush(store: Store): Promise<Result<number, CommitFailure>> {
  return runTransaction<number, never>(store, async (transaction) => {
    const request = (await readFlushRequest(transaction)) + 1;
    putNumber(transaction, flushRequestKey(), request);
    return ok(request);
  });
}

export async function listCounters(reader: Reader): Promise<CounterRecord[]> {
  const entries = await reader.scan(countersRange(), { limit: countersMax });
  return entries.map(({ value }) => decodeJson<CounterRecord>(value, version));
}

/** Records a loss and removes the record of a process that has not answered the request. */
export function giveUpOn(
  store: Store,
  instance: string,
  { request, nowMs }: { readonly request: number; readonly nowMs: number },
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const stored = await readCounter(transaction, counterKey(instance));
    if (stored === null || stored.request >= request) return ok(null);
    const reason = `registry ${instance} does not respond, and did not stop cleanly`;
    await putLoss(transaction, { untilMs: nowMs, reason, isCrash: true });
    transaction.delete(counterKey(instance));
    return ok(null);
  });
}

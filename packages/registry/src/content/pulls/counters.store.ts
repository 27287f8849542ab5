// Detects lost pulls. A process has a record here from before it serves its first pull until it has
// written its last. A record that no running process owns therefore shows that pulls may have been
// lost: its process crashed, or the store was restored from a backup.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  forgetSightings,
  ignoreUnreadable,
  runTransaction,
} from "../../base/index.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { mayBeBehindReplica, noteLostVersions } from "../tags/tag-versions.ts";
import {
  type CounterRecord,
  earlierLosses,
  flushRequests,
  lastAnswered,
  lastLoss,
  type PullLoss,
  pullCounters,
} from "./tables.store.ts";

/** More records than this are read in a later call, after the first have been removed. */
const countersMax = 4_000;
/** Beyond this number, the earlier losses are thinned out, which can only retain more. */
const earlierLossesMax = 200;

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
  const [loss, earlierMs] = await Promise.all([lastLoss.get(reader, null), readEarlier(reader)]);
  return loss === null || loss.untilMs === 0 ? null : { ...loss, earlierMs: earlierMs ?? [] };
}

/** Returns null after a restore, because a backup leaves the record out. */
async function readEarlier(reader: Reader): Promise<number[] | null> {
  return (await earlierLosses.get(reader, null))?.times ?? null;
}

/** Returns true if a process has recorded pulls in this store before. */
export async function hasCountedPulls(reader: Reader): Promise<boolean> {
  return lastLoss.has(reader, null);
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
  earlierLosses.put(transaction, null, { times });
  const loss = { untilMs: Math.max(untilMs, last?.untilMs ?? 0), reason };
  lastLoss.put(transaction, null, loss);
  if (loss.untilMs > untilMs) await forgetSightings(transaction, [loss.untilMs]);
}

/** Writes the process's record. Returns the reason if it also recorded a loss, or else null. */
export function checkIn(
  store: Store,
  given: CheckIn,
): Promise<Result<string | null, CommitFailure>> {
  const { instance } = given.record;
  return runTransaction<string | null, never>(store, async (transaction, attempt) => {
    const stored = await pullCounters.get(transaction, instance);
    if (given.isLast && attempt.mayBeDone && stored === null) return ok(null);
    let reason = given.dropped ?? lossShownBy(stored, given);
    if (given.writesBefore === null && !(await lastLoss.has(transaction, null))) {
      const some = await transaction.scan(manifestLinks.range(), { limit: 1, keysOnly: true });
      if (some.length === 0) await putLoss(transaction, { untilMs: 0, reason: "", isCrash: false });
      else reason = "the previous release did not count pulls through agents and proxy caches";
    }
    if (given.writesBefore === null) await allowForLostPushes(transaction, given.nowMs);
    const isCrash = given.dropped === null && given.writesBefore === null;
    if (reason !== null) await putLoss(transaction, { untilMs: given.nowMs, reason, isCrash });
    if (given.isLast) pullCounters.delete(transaction, instance);
    else pullCounters.put(transaction, instance, given.record);
    return ok(reason);
  });
}

/**
 * A record that exists at a start may be a crashed registry's. The store may then have lost its last
 * pushes unnoticed, although they reached a replica (docs/development/adr/0050-lost-commits.md).
 */
async function allowForLostPushes(transaction: Transaction, nowMs: number): Promise<void> {
  const records = await transaction.scan(pullCounters.range(), { limit: 1, keysOnly: true });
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
  return (await flushRequests.readable.get(reader, null)) ?? 0;
}

/** Asks every process to write its pulls. Returns the number of the request. */
export function requestFlush(store: Store): Promise<Result<number, CommitFailure>> {
  return runTransaction<number, never>(store, async (transaction) => {
    const last = await flushRequests.get(transaction, null).catch((error: unknown) => {
      ignoreUnreadable(error);
      return lastAnswered(transaction);
    });
    const request = (last ?? 0) + 1;
    flushRequests.put(transaction, null, request);
    return ok(request);
  });
}

export async function listCounters(reader: Reader): Promise<CounterRecord[]> {
  const rows = await pullCounters.scan(reader, pullCounters.range(), { limit: countersMax });
  return rows.map(({ value }) => value);
}

/** Records a loss and removes the record of a process that has not answered the request. */
export function giveUpOn(
  store: Store,
  instance: string,
  { request, nowMs }: { readonly request: number; readonly nowMs: number },
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const stored = await pullCounters.get(transaction, instance);
    if (stored === null || stored.request >= request) return ok(null);
    const reason = `registry ${instance} does not respond, and did not stop cleanly`;
    await putLoss(transaction, { untilMs: nowMs, reason, isCrash: true });
    pullCounters.delete(transaction, instance);
    return ok(null);
  });
}

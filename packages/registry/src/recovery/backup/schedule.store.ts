// The state of scheduled backups, which the registries of one store share.

import { type Clock, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  type CommitFailure,
  createOutbox,
  type EventBody,
  json,
  readReasonToWait,
  runTransaction,
  table,
  text,
  waitingText,
  withSnapshot,
} from "../../base/index.ts";

/** Times are in milliseconds since the epoch. */
export interface BackupScheduleState {
  /** When a registry first ran with this destination. */
  readonly createdMs: number;
  /** When the last successful backup started. */
  readonly succeededMs: number | null;
  /** What the backup that started at `startedMs` lacks. */
  readonly lack?: { readonly startedMs: number; readonly warning: string } | null;
  /** The master key that the backup of `startedMs` needs. */
  readonly masterKey?: { readonly startedMs: number; readonly id: string } | null;
  /** When the one after it was due, for registries without this schedule. */
  readonly nextMs?: number | null;
  /** The number of failed attempts since then. */
  readonly failures: number;
  readonly failedMs: number | null;
  /** The cause and the time of the last failure. They stay after a success. */
  readonly error?: string;
  readonly errorMs?: number;
  /** The ID of the last request for a backup now, until an attempt that began after it has ended. */
  readonly request?: string | null;
  /** Set while a backup is running. `holder` is unique to the attempt. */
  readonly lease: { readonly holder: string; readonly untilMs: number } | null;
}

/** Retries slow down to one an hour, so a lasting failure is announced about once a day. */
const failuresPerEvent = 24;
const listedMax = 1_000;
const abandonedAfterMs = 24 * 3_600_000;

export const backupSchedules = table({
  prefix: ["backup", 48],
  key: text,
  value: json<BackupScheduleState>(),
  name: "the state of the scheduled backups to",
  repair: "delete",
});

/** Includes destinations that are no longer in use. */
export async function listBackupSchedules(reader: Reader): Promise<BackupScheduleState[]> {
  const rows = await backupSchedules.scan(reader, backupSchedules.range(), { limit: listedMax });
  return rows.map(({ value }) => value);
}

/**
 * Stores and returns the result of `change`, which must be idempotent. Nothing is written if it
 * returns its argument.
 */
export async function changeBackupSchedule(
  store: Store,
  destination: string,
  change: (state: BackupScheduleState | null) => BackupScheduleState,
): Promise<Result<BackupScheduleState, CommitFailure>> {
  return await runTransaction<BackupScheduleState, never>(store, async (transaction) => {
    const before = await backupSchedules.get(transaction, destination);
    const after = change(before);
    if (after !== before) backupSchedules.put(transaction, destination, after);
    const { failures, failedMs, error = "the cause is unknown" } = after;
    if (
      failedMs !== null &&
      failures > (before?.failures ?? 0) &&
      failures % failuresPerEvent === 1
    ) {
      const outbox = createOutbox(transaction, { actor: "system", occurredMs: failedMs });
      outbox.add(backupFailed(destination, failures, error));
    }
    return ok(after);
  });
}

/**
 * Makes a backup due now. If `destination` is null, it takes the schedule that was active last, unless
 * that has been overdue for a day. The value is the destination, or null if there is no schedule.
 */
export async function requestBackup(
  store: Store,
  { destination, request, nowMs }: BackupRequest,
): Promise<Result<string | null, CommitFailure>> {
  return await runTransaction<string | null, never>(store, async (transaction) => {
    const range = backupSchedules.range();
    const rows = await backupSchedules.scan(transaction, range, { limit: listedMax });
    const [row] = rows
      .filter(({ id, value }) =>
        destination === null ? isInUse(value, nowMs) : id === destination,
      )
      .sort((a, b) => lastActiveMs(b.value) - lastActiveMs(a.value));
    if (row === undefined) return ok(null);
    backupSchedules.put(transaction, row.id, { ...row.value, request });
    return ok(row.id);
  });
}

/**
 * Returns true once a registry with the schedule has acted on its state, which it does within a poll of a
 * request. It then takes, renews or releases the lease.
 */
function hasMoved(before: BackupScheduleState | null, now: BackupScheduleState | null): boolean {
  return !now?.request || JSON.stringify(now.lease) !== JSON.stringify(before?.lease);
}

/** More than the time between two polls of a schedule. */
const acceptanceMsMax = 25_000;
const acceptancePollMs = 500;

/**
 * Waits for another registry to take up a request. The state outlives the schedule, so only that shows
 * that a registry still has it. Otherwise it withdraws the request, and the value is false.
 */
export async function awaitAcceptance(
  clock: Clock,
  store: Store,
  destination: string,
): Promise<Result<boolean, CommitFailure>> {
  const read = () => withSnapshot(store, (reader) => backupSchedules.get(reader, destination));
  const endMs = clock.monotonic() + acceptanceMsMax;
  const before = await read();
  while (clock.monotonic() < endMs) {
    await clock.sleep(acceptancePollMs);
    if (hasMoved(before, await read())) return ok(true);
  }
  return await runTransaction<boolean, never>(store, async (transaction, attempt) => {
    const state = await backupSchedules.get(transaction, destination);
    if (state === null || (attempt.mayBeDone && !state.request)) return ok(false);
    if (hasMoved(before, state)) return ok(true);
    backupSchedules.put(transaction, destination, { ...state, request: null });
    return ok(false);
  });
}

interface BackupRequest {
  readonly destination: string | null;
  readonly request: string;
  readonly nowMs: number;
}

function lastActiveMs({ createdMs, succeededMs, failedMs, lease }: BackupScheduleState): number {
  return Math.max(createdMs, succeededMs ?? 0, failedMs ?? 0, lease?.untilMs ?? 0);
}

function isInUse(state: BackupScheduleState, nowMs: number): boolean {
  return nowMs < Math.max(lastActiveMs(state), state.nextMs ?? 0) + abandonedAfterMs;
}

/** Returns null unless the destination may be another registry's. */
export async function whyBackupsWait(store: Store): Promise<string | null> {
  const reason = await withSnapshot(store, (reader) => readReasonToWait(reader, "writes-backups"));
  return reason && waitingText(reason);
}

export function backupFailed(name: string, failures: number, error: string): EventBody {
  const failure = { failures, error };
  return { type: "managed", resource: "backup", operation: "fail", name, project: null, failure };
}

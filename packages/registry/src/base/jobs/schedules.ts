// Schedules. A vendor has at most one, which starts an execution at each time of its cron
// expression. The next run time is stored in the record and advanced in the transaction that starts
// the execution, so each run starts once, whichever process sees it first.

import { assert, err, ok, type Result } from "@sampan/env";
import type { Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import { type Actor, emitJobEvent } from "../events/actor.ts";
import { idPage, type PageWindow } from "../meta/id-page.ts";
import { type CommitFailure, runTransaction } from "../meta/outcome.ts";
import { parseCron } from "./cron.ts";
import { addExecution, lineUpForJobNumbers, takeNumbers } from "./executions.ts";
import { isFinal, nextFromMs } from "./jobs.core.ts";
import { isPaused, schedulerQueue } from "./queues.ts";
import {
  type Attributes,
  deleteSchedule,
  jobExecutions,
  jobSchedules,
  momentsRange,
  type Schedule,
  scheduleMoments,
  type Vendor,
} from "./records.store.ts";

export interface ScheduleRequest extends Actor {
  readonly vendor: Vendor;
  readonly type: string;
  readonly cron: string;
  readonly kind: string;
  readonly parameters: Attributes;
}

export type CronFailure = { readonly code: "cron-invalid"; readonly message: string };

/** Creates or replaces the vendor's schedule. */
export async function setSchedule(
  store: Store,
  request: ScheduleRequest,
): Promise<Result<Schedule, CronFailure | CommitFailure>> {
  const { nowMs, actor, ...wanted } = request;
  const cron = checkCron(wanted.cron, nowMs);
  if (!cron.ok) return cron;
  return runTransaction(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const found = await jobSchedules.get(transaction, wanted.vendor);
    if (found !== null && attempt.isOurs(BigInt(found.changeTs))) return ok(found);
    const operation = found === null ? "create" : "update";
    const asked = { resource: "schedule", operation, name: wanted.vendor.type } as const;
    emitJobEvent(transaction, { actor, nowMs }, asked);
    return ok(await writeSchedule(transaction, { ...wanted, nowMs }));
  });
}

/** Returns the expression in Harbor's form, and its next time. */
export function checkCron(
  text: string,
  nowMs: number,
): Result<{ readonly cron: string; readonly nextMs: number }, CronFailure> {
  const parsed = parseCron(text);
  if (!parsed.ok) return err({ code: "cron-invalid", message: parsed.error });
  const nextMs = nextMoment(text, nowMs);
  return nextMs.ok ? ok({ cron: parsed.value.text, nextMs: nextMs.value }) : nextMs;
}

/** Like `setSchedule`, but in the caller's transaction and without an audit event. */
export async function writeSchedule(
  transaction: Transaction,
  { nowMs, ...wanted }: Omit<ScheduleRequest, "actor">,
): Promise<Schedule> {
  const checked = checkCron(wanted.cron, nowMs);
  assert(checked.ok, "the caller checks the cron expression");
  const found = await jobSchedules.get(transaction, wanted.vendor);
  if (found !== null) deleteMoment(transaction, found);
  const schedule: Schedule = {
    ...wanted,
    ...checked.value,
    id: found?.id ?? (await takeNumbers(transaction, { schedules: 1 })).schedules,
    lastExecution: found?.lastExecution ?? 0,
    createdMs: found?.createdMs ?? nowMs,
    updateMs: nowMs,
    changeTs: String(transaction.startTs),
  };
  putMoment(transaction, schedule);
  return schedule;
}

function nextMoment(cron: string, afterMs: number): Result<number, CronFailure> {
  const parsed = parseCron(cron);
  if (!parsed.ok) return err({ code: "cron-invalid", message: parsed.error });
  const nextMs = parsed.value.next(afterMs);
  if (nextMs !== null) return ok(nextMs);
  return err({ code: "cron-invalid", message: "the cron expression never matches a future time" });
}

function putMoment(transaction: Transaction, schedule: Schedule): void {
  const { vendor, nextMs } = schedule;
  jobSchedules.put(transaction, vendor, schedule);
  scheduleMoments.put(transaction, { dueMs: nextMs, vendor }, true);
}

function deleteMoment(transaction: Transaction, { vendor, nextMs }: Schedule): void {
  scheduleMoments.delete(transaction, { dueMs: nextMs, vendor });
}

/** Sets the next run time, unless the schedule has changed since it was read. */
export function moveSchedule(
  store: Store,
  read: Schedule,
  nextMs: number,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const found = await jobSchedules.get(transaction, read.vendor);
    if (found?.changeTs !== read.changeTs || found.nextMs !== read.nextMs) return ok(null);
    deleteMoment(transaction, found);
    putMoment(transaction, { ...found, nextMs });
    return ok(null);
  });
}

/** Deletes the schedule. Executions that it started continue. */
export function removeSchedule(
  store: Store,
  vendor: Vendor,
  by: Actor,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    if (!(await deleteSchedule(transaction, vendor))) return ok(null);
    emitJobEvent(transaction, by, { resource: "schedule", operation: "delete", name: vendor.type });
    return ok(null);
  });
}

/** The listing limit. */
const listedMax = 10_000;

export async function listSchedules(reader: Reader): Promise<Schedule[]> {
  const rows = await jobSchedules.readable.scan(reader, jobSchedules.range(), { limit: listedMax });
  return rows.map(({ value }) => value);
}

/** Returns a page in the order of `listSchedules`. A damaged schedule is counted, but left out. */
export async function pageSchedules(
  snapshot: Snapshot,
  window: PageWindow,
): Promise<{ items: Schedule[]; total: number }> {
  const { ids, total } = await idPage(snapshot, jobSchedules, jobSchedules.range(), window);
  const found = await jobSchedules.readable.getMany(snapshot, ids);
  return { items: found.filter((schedule) => schedule !== null), total };
}

const momentsTogetherMax = 64;

/** Returns one page of the vendors whose schedules are due, oldest first. */
export async function listMoments(reader: Reader, nowMs: number): Promise<Vendor[]> {
  const due = await scheduleMoments.scanIds(reader, momentsRange(nowMs), {
    limit: momentsTogetherMax,
  });
  if (due.length === 0 || (await isPaused(reader, schedulerQueue))) return [];
  return due.map(({ vendor }) => vendor);
}

/**
 * Starts the vendor's due execution and returns its id. Returns null if another process has started
 * it, or if the previous execution is still pending, as the new one would duplicate its work.
 */
export function beginScheduled(
  store: Store,
  vendor: Vendor,
  nowMs: number,
): Promise<Result<number | null, CommitFailure>> {
  return runTransaction<number | null, never>(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const schedule = await jobSchedules.get(transaction, vendor);
    if (schedule === null || schedule.nextMs > nowMs) return ok(null);
    const before = await jobExecutions.get(transaction, schedule.lastExecution);
    const waits = before !== null && !isFinal(before.status) && before.counts.Running === 0;
    const { kind, parameters } = schedule;
    const execution = waits
      ? null
      : await addExecution(transaction, {
          vendor,
          trigger: "SCHEDULE",
          attributes: parameters,
          tasks: [{ kind, parameters }],
          nowMs,
        });
    moveOn(
      transaction,
      { ...schedule, lastExecution: execution?.id ?? schedule.lastExecution },
      nowMs,
    );
    return ok(execution?.id ?? null);
  });
}

function moveOn(transaction: Transaction, schedule: Schedule, nowMs: number): void {
  deleteMoment(transaction, schedule);
  const next = nextMoment(schedule.cron, nextFromMs(schedule.nextMs, nowMs));
  if (next.ok) putMoment(transaction, { ...schedule, nextMs: next.value });
  else jobSchedules.delete(transaction, schedule.vendor);
}

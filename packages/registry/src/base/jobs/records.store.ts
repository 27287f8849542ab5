// The stored records of jobs, following Harbor's model: an execution is one run of a vendor's job,
// and its tasks are the units that workers run. The prefix `Sj` has the history, and `SJ` has the
// queue that workers poll.

import { IoError } from "@sampan/env";
import type { Range, Transaction } from "@sampan/kv/txn";
import { defaultStarts } from "../meta/default-starts.ts";
import { fields, rising, text, u32 } from "../meta/key-formats.ts";
import { under } from "../meta/keys.ts";
import { empty, json, type Repair, setting, table } from "../meta/table.ts";
import { deletePage, findRow, listIds, listValues, scanValues } from "../meta/table-scans.ts";
import { plainText } from "../meta/value-formats.ts";
import { purgeAuditLog } from "../settings/values/pull-retention.core.ts";
import {
  executionStatus,
  isFinal,
  type JobStatus,
  type LeaseSeen,
  noTasks,
  type TaskCounts,
} from "./jobs.core.ts";

/** As in Harbor, a vendor is the owner of executions. */
export interface Vendor {
  readonly type: string;
  /** The policy's id, or 0 for the system. */
  readonly id: number;
}

export type Trigger = "MANUAL" | "SCHEDULE" | "EVENT";

/** The parameters or results of a job: JSON of at most `attributesBytesMax`. */
export type Attributes = Readonly<Record<string, unknown>>;

export const attributesBytesMax = 64 * 1024;

export interface Execution {
  readonly id: number;
  readonly vendor: Vendor;
  readonly trigger: Trigger;
  readonly status: JobStatus;
  /** The tasks by status. Their ids are consecutive from `firstTask`. */
  readonly counts: TaskCounts;
  readonly firstTask: number;
  readonly taskCount: number;
  /** The error message, or empty. */
  readonly message: string;
  readonly attributes: Attributes;
  /** Wall clock, milliseconds since the epoch. */
  readonly startMs: number;
  readonly updateMs: number;
  readonly endMs: number | null;
  /** The transaction that created it. */
  readonly birthTs: string;
}

export interface Task {
  readonly id: number;
  readonly execution: number;
  /** The name of the job type (`JobKind.name`). */
  readonly kind: string;
  readonly parameters: Attributes;
  readonly status: JobStatus;
  readonly message: string;
  /** How often the task was started, how often it failed, and how often its process was lost. */
  readonly runs: number;
  readonly fails: number;
  readonly losses: number;
  /** How many of the runs ended with `JobPostponed`, and whether the last one did. */
  readonly postponements?: number;
  readonly isPostponed?: boolean;
  /** The hold has put it off since its last run, and `message` says why. */
  readonly isHeld?: boolean;
  /** When a pending task is due to start. */
  readonly dueMs: number;
  readonly createdMs: number;
  readonly startMs: number | null;
  readonly updateMs: number;
  readonly endMs: number | null;
}

export interface Lease extends LeaseSeen {
  readonly task: number;
  readonly kind: string;
  /** A stop has been requested. */
  readonly isStopping: boolean;
  /** The owner's wall clock, for display only. */
  readonly startMs: number;
  readonly beatMs: number;
  /** How long the job had shown no progress at the last renewal. */
  readonly quietMs?: number;
  /** The transaction that made it. */
  readonly birthTs: string;
}

export interface Schedule {
  readonly id: number;
  readonly vendor: Vendor;
  /** As the client named it: Hourly, Daily, Weekly, Custom. */
  readonly type: string;
  readonly cron: string;
  /** The job type and parameters of each execution's task. */
  readonly kind: string;
  readonly parameters: Attributes;
  /** When the next execution is due. */
  readonly nextMs: number;
  /** The newest execution that the schedule started, or 0. */
  readonly lastExecution: number;
  readonly createdMs: number;
  readonly updateMs: number;
  /** The transaction that set it. */
  readonly changeTs: string;
}

const vendor = fields<Vendor>({ type: text, id: rising });

export const jobExecutions = table({
  prefix: "Sj\x01",
  key: rising,
  value: json<Execution>(),
  name: "the job execution",
  repair: dropExecution,
});

export const vendorExecutions = table({
  prefix: "Sj\x02",
  key: fields({ type: text, id: rising, execution: rising }),
  value: empty,
  name: "the index entry of the job execution",
  repair: "delete",
});

/** The tasks of one execution have consecutive IDs. */
export const jobTasks = table({
  prefix: "Sj\x03",
  key: rising,
  value: json<Task>(),
  name: "the job",
  repair: dropTask,
});

export const jobLogs = table({
  prefix: "Sj\x04",
  key: fields({ task: rising, piece: u32 }),
  value: plainText,
  name: "the log of the job",
  repair: "delete",
});

export const jobSchedules = table({
  prefix: "Sj\x05",
  key: vendor,
  value: json<Schedule>(),
  name: ({ type, id }) => `the schedule of ${type}${id === 0 ? "" : ` policy ${id}`}`,
  repair: dropSchedule,
});

const queuePrefix = "SJ";

/** The lease of each running task. */
export const jobLeases = table({
  prefix: `${queuePrefix}\x01`,
  key: rising,
  value: json<Lease>(),
  name: "the lease of the job",
  repair: abandonLease,
});

export const waitingTasks = table({
  prefix: `${queuePrefix}\x02`,
  key: fields({ kind: text, dueMs: rising, task: rising }),
  value: empty,
  name: "the queue entry of the job",
  repair: "delete",
});

/** The next run time of each schedule. */
export const scheduleMoments = table({
  prefix: `${queuePrefix}\x03`,
  key: fields({ dueMs: rising, vendor }),
  value: empty,
  name: "the next run of the schedule",
  repair: "delete",
});

export const pausedQueues = table<string, true>({
  prefix: `${queuePrefix}\x04`,
  key: text,
  value: { ...empty, encode: () => Uint8Array.of(1) },
  name: "the pause of the job queue",
  repair: () => true,
});

/** The next ID of each kind. */
export interface JobNumbers {
  readonly executions: number;
  readonly tasks: number;
  readonly schedules: number;
}

export const jobNumbers = setting<JobNumbers>("job-numbers", {
  name: "the next IDs of jobs",
  repair: skipNumbers,
});

/** All keys that a worker polls. */
export const queueRange = (): Range => under(queuePrefix);

/** The tasks of the kind that are due at `nowMs`. */
export function waitingRange(kind: string, nowMs: number): Range {
  const end = waitingTasks.range({ kind, dueMs: nowMs + 1 }).start;
  return { ...waitingTasks.range({ kind }), end };
}

/** The schedules that are due at `nowMs`. */
export function momentsRange(nowMs: number): Range {
  return { ...scheduleMoments.range(), end: scheduleMoments.range({ dueMs: nowMs + 1 }).start };
}

export function tasksRange(first: number, count: number): Range {
  return { start: jobTasks.key(first), end: jobTasks.key(first + count) };
}

/** The pieces of the logs of `count` tasks. */
export function logPiecesRange(first: number, count: number): Range {
  const keyOf = (task: number) => jobLogs.key({ task, piece: 0 });
  return { start: keyOf(first), end: keyOf(first + count) };
}

/** A part of a log, whose later parts have higher numbers. */
export interface LogPiece {
  readonly number: number;
  readonly text: string;
}

export interface TaskChange extends Partial<Task> {
  readonly status: JobStatus;
  readonly updateMs: number;
}

/**
 * Updates a task, its queue entry and its execution. A pending task has a queue entry and a running
 * task has a lease, which the caller writes when it starts the task. `attributes` are merged into
 * the execution's.
 */
export async function changeTask(
  transaction: Transaction,
  task: Task,
  change: TaskChange,
  attributes: Attributes = {},
): Promise<Task> {
  const execution = await jobExecutions.get(transaction, task.execution);
  if (execution === null) throw new IoError("corrupt", `task ${task.id} has no execution`);
  const changed: Task = { ...task, ...change };
  if (task.status === "Pending") waitingTasks.delete(transaction, waitingIdOf(task));
  if (task.status === "Running") jobLeases.delete(transaction, task.id);
  if (changed.status === "Pending") waitingTasks.put(transaction, waitingIdOf(changed), true);
  jobTasks.put(transaction, task.id, changed);
  const counts: Record<JobStatus, number> = { ...execution.counts };
  counts[task.status] -= 1;
  counts[changed.status] += 1;
  const status = executionStatus(counts);
  jobExecutions.put(transaction, execution.id, {
    ...execution,
    counts,
    status,
    updateMs: change.updateMs,
    endMs: isFinal(status) ? change.updateMs : null,
    message: changed.status === "Error" ? changed.message : execution.message,
    attributes: { ...execution.attributes, ...attributes },
  });
  return changed;
}

const waitingIdOf = ({ kind, dueMs, id }: Task) => ({ kind, dueMs, task: id });

/** Stores a new task and its queue entry. */
export function addTask(transaction: Transaction, task: Task): void {
  jobTasks.put(transaction, task.id, task);
  waitingTasks.put(transaction, waitingIdOf(task), true);
}

/** Writes no audit event. Executions that the schedule started continue. */
export async function deleteSchedule(transaction: Transaction, vendor: Vendor): Promise<boolean> {
  const found = await jobSchedules.get(transaction, vendor);
  if (found === null) return false;
  scheduleMoments.delete(transaction, { dueMs: found.nextMs, vendor });
  jobSchedules.delete(transaction, vendor);
  return true;
}

/** Deletes the execution with its tasks. A running task ends when it finds its lease gone. */
async function dropExecution({ transaction }: Repair, id: number): Promise<null> {
  const indexed = await findRow(transaction, vendorExecutions, (row) => row.id.execution === id);
  if (indexed !== null) vendorExecutions.delete(transaction, indexed.id);
  const own: Task[] = [];
  for await (const task of scanValues(transaction, jobTasks, undefined, { skipsDamaged: true })) {
    if (task.execution === id) own.push(task);
  }
  for (const task of own) {
    jobTasks.delete(transaction, task.id);
    waitingTasks.delete(transaction, waitingIdOf(task));
    jobLeases.delete(transaction, task.id);
  }
  if (own[0] !== undefined) await deletePage(transaction, logPiecesRange(own[0].id, own.length));
  return null;
}

/** The task's parameters are lost, so it cannot run. Its execution counts it as failed. */
async function dropTask({ transaction, nowMs }: Repair, id: number): Promise<null> {
  const waiting = await findRow(transaction, waitingTasks, (row) => row.id.task === id);
  if (waiting !== null) waitingTasks.delete(transaction, waiting.id);
  jobLeases.delete(transaction, id);
  const owner = await findRow(
    transaction,
    jobExecutions,
    ({ value }) => value.firstTask <= id && id < value.firstTask + value.taskCount,
  );
  if (owner === null) return null;
  const { firstTask, taskCount, endMs } = owner.value;
  const range = tasksRange(firstTask, taskCount);
  const others = await listValues(transaction, jobTasks, range, { skipsDamaged: true });
  const counts: Record<JobStatus, number> = { ...noTasks, Error: taskCount - others.length };
  for (const task of others) counts[task.status] += 1;
  const status = executionStatus(counts);
  jobExecutions.put(transaction, owner.id, {
    ...owner.value,
    counts,
    status,
    message: `the record of job ${id} was damaged`,
    endMs: isFinal(status) ? (endMs ?? nowMs) : null,
  });
  return null;
}

/** No process renews the new lease, so a worker ends the task. A stop may have been requested. */
async function abandonLease({ transaction, nowMs }: Repair, id: number): Promise<Lease | null> {
  const task = await jobTasks.readable.get(transaction, id);
  if (task?.status !== "Running") return null;
  const times = { startMs: nowMs, beatMs: nowMs, birthTs: String(transaction.startTs) };
  return {
    task: id,
    kind: task.kind,
    owner: "",
    run: task.runs,
    beat: 0,
    isStopping: true,
    ...times,
  };
}

async function dropSchedule({ transaction }: Repair, { type, id }: Vendor): Promise<null> {
  for (const moment of await listIds(transaction, scheduleMoments)) {
    if (moment.vendor.type === type && moment.vendor.id === id)
      scheduleMoments.delete(transaction, moment);
  }
  // This schedule may have kept pulls for longer than the default, which would now apply to them.
  if (type === purgeAuditLog) defaultStarts.put(transaction, "audit_pull_retention", { ms: null });
  return null;
}

/** Deleted jobs may have had higher IDs than any that is left. */
const numbersSkipped = 500_000;

async function skipNumbers({ transaction }: Repair): Promise<JobNumbers> {
  const last = { limit: 1, reverse: true };
  const [execution = 0] = await jobExecutions.scanIds(transaction, jobExecutions.range(), last);
  const [task = 0] = await jobTasks.scanIds(transaction, jobTasks.range(), last);
  const schedules = await listValues(transaction, jobSchedules, undefined, { skipsDamaged: true });
  return {
    executions: execution + numbersSkipped,
    tasks: task + numbersSkipped,
    schedules: Math.max(0, ...schedules.map(({ id }) => id)) + numbersSkipped,
  };
}

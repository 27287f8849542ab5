// The stored records of jobs, following Harbor's model: an execution is one run of a vendor's job,
// and its tasks are the units that workers run. job-keys.ts has the key layout.

import { IoError } from "@sampan/env";
import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import { decodeJson, encodeJson } from "../meta/record-bytes.ts";
import {
  executionKey,
  leaseKey,
  logPieceKey,
  scheduleKey,
  taskKey,
  type Vendor,
  waitingKey,
} from "./job-keys.ts";
import {
  executionStatus,
  isFinal,
  type JobStatus,
  type LeaseSeen,
  type TaskCounts,
} from "./jobs.core.ts";

const recordVersion = 1;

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

export async function findExecution(reader: Reader, id: number): Promise<Execution | null> {
  return decode<Execution>(await reader.get(executionKey(id)));
}

export async function findTask(reader: Reader, id: number): Promise<Task | null> {
  return decode<Task>(await reader.get(taskKey(id)));
}

export async function findLease(reader: Reader, task: number): Promise<Lease | null> {
  return decode<Lease>(await reader.get(leaseKey(task)));
}

export async function findSchedule(reader: Reader, vendor: Vendor): Promise<Schedule | null> {
  return decode<Schedule>(await reader.get(scheduleKey(vendor)));
}

export function decode<Stored extends object>(value: Uint8Array | null): Stored | null {
  return value === null ? null : decodeJson<Stored>(value, recordVersion);
}

export function putExecution(transaction: Transaction, execution: Execution): void {
  transaction.put(executionKey(execution.id), encodeJson(recordVersion, execution));
}

export function putTask(transaction: Transaction, task: Task): void {
  transaction.put(taskKey(task.id), encodeJson(recordVersion, task));
}

export function putLease(transaction: Transaction, lease: Lease): void {
  transaction.put(leaseKey(lease.task), encodeJson(recordVersion, lease));
}

export function putSchedule(transaction: Transaction, schedule: Schedule): void {
  transaction.put(scheduleKey(schedule.vendor), encodeJson(recordVersion, schedule));
}

/** A part of a log, whose later parts have higher numbers. */
export interface LogPiece {
  readonly number: number;
  readonly text: string;
}

export function putLogPiece(transaction: Transaction, task: number, piece: LogPiece): void {
  transaction.put(logPieceKey(task, piece.number), Buffer.from(piece.text, "utf8"));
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
  const execution = await findExecution(transaction, task.execution);
  if (execution === null) throw new IoError("corrupt", `task ${task.id} has no execution`);
  const changed: Task = { ...task, ...change };
  if (task.status === "Pending") transaction.delete(waitingKeyOf(task));
  if (task.status === "Running") transaction.delete(leaseKey(task.id));
  if (changed.status === "Pending") transaction.put(waitingKeyOf(changed), nothing);
  putTask(transaction, changed);
  const counts: Record<JobStatus, number> = { ...execution.counts };
  counts[task.status] -= 1;
  counts[changed.status] += 1;
  const status = executionStatus(counts);
  putExecution(transaction, {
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

const nothing = Buffer.alloc(0);

function waitingKeyOf({ kind, dueMs, id }: Task): Key {
  return waitingKey(kind, dueMs, id);
}

/** Stores a new task and its queue entry. */
export function addTask(transaction: Transaction, task: Task): void {
  putTask(transaction, task);
  transaction.put(waitingKeyOf(task), nothing);
}

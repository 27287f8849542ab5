// Starts, lists, stops and sweeps executions. A client, a schedule or an event starts an execution,
// and it is deleted once there are enough newer ones.

import { assert, err, ok, type Result } from "@sampan/env";
import type { Reader, Snapshot, Store, Transaction } from "@sampan/kv/txn";
import { type Actor, emitJobEvent } from "../events/actor.ts";
import { idPage, type PageWindow } from "../meta/id-page.ts";
import { type Attempt, type CommitFailure, runTransaction } from "../meta/outcome.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import { executionStatus, isFinal, noTasks } from "./jobs.core.ts";
import {
  type Attributes,
  addTask,
  attributesBytesMax,
  changeTask,
  type Execution,
  type JobNumbers,
  jobExecutions,
  jobLeases,
  jobNumbers,
  jobTasks,
  logPiecesRange,
  type Task,
  type Trigger,
  tasksRange,
  type Vendor,
  vendorExecutions,
} from "./records.store.ts";

export interface ExecutionRequest {
  readonly vendor: Vendor;
  readonly trigger: Trigger;
  /** The attributes shown in the execution history. */
  readonly attributes: Attributes;
  /** At most `tasksMax`. An execution without tasks succeeds at once. */
  readonly tasks: readonly TaskRequest[];
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

export interface TaskRequest {
  readonly kind: string;
  readonly parameters: Attributes;
}

export const tasksMax = 1_000;

/**
 * Queues an execution. `actor` is recorded in the audit log; if it is null, no event is written.
 */
export function startExecution(
  store: Store,
  request: ExecutionRequest & { readonly actor: string | null },
): Promise<Result<Execution, CommitFailure>> {
  const { vendor, actor, nowMs } = request;
  return runTransaction(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const own = attempt.mayBeDone ? await findOwn(transaction, vendor, attempt) : null;
    if (own !== null) return ok(own);
    const asked = { resource: "job", operation: "create", name: vendor.type } as const;
    if (actor !== null) emitJobEvent(transaction, { actor, nowMs }, asked);
    return ok(await addExecution(transaction, request));
  });
}

/**
 * Queues an execution in the caller's transaction, so that it commits atomically with its cause.
 */
export async function addExecution(
  transaction: Transaction,
  { vendor, trigger, attributes, tasks, nowMs }: ExecutionRequest,
): Promise<Execution> {
  assert(tasks.length <= tasksMax, "the caller bounds an execution's tasks");
  assertSmall(attributes);
  const ids = await takeNumbers(transaction, { executions: 1, tasks: tasks.length });
  const counts = { ...noTasks, Pending: tasks.length };
  const execution: Execution = {
    id: ids.executions,
    vendor,
    trigger,
    status: executionStatus(counts),
    counts,
    firstTask: ids.tasks,
    taskCount: tasks.length,
    message: "",
    attributes,
    startMs: nowMs,
    updateMs: nowMs,
    endMs: tasks.length === 0 ? nowMs : null,
    birthTs: String(transaction.startTs),
  };
  jobExecutions.put(transaction, execution.id, execution);
  vendorExecutions.put(transaction, { ...vendor, execution: execution.id }, true);
  for (const [index, task] of tasks.entries()) {
    assertSmall(task.parameters);
    addTask(transaction, newTask(task, { id: ids.tasks + index, execution: execution.id, nowMs }));
  }
  return execution;
}

function newTask(
  { kind, parameters }: TaskRequest,
  at: { readonly id: number; readonly execution: number; readonly nowMs: number },
): Task {
  return {
    id: at.id,
    execution: at.execution,
    kind,
    parameters,
    status: "Pending",
    message: "",
    runs: 0,
    fails: 0,
    losses: 0,
    dueMs: at.nowMs,
    createdMs: at.nowMs,
    startMs: null,
    updateMs: at.nowMs,
    endMs: null,
  };
}

function assertSmall(attributes: Attributes): void {
  const bytes = Buffer.byteLength(JSON.stringify(attributes));
  assert(bytes <= attributesBytesMax, "the caller bounds what is asked of a job");
}

/** Call it first in a transaction that takes IDs. A retry then waits for a pessimistic lock on them. */
export async function lineUpForJobNumbers(
  transaction: Transaction,
  { isRetry }: Pick<Attempt, "isRetry">,
): Promise<void> {
  if (isRetry) await transaction.lock([jobNumbers.key(null)], { hot: true });
}

export async function readNextNumbers(reader: Reader): Promise<JobNumbers> {
  return (await jobNumbers.get(reader, null)) ?? { executions: 1, tasks: 1, schedules: 1 };
}

/** Allocates the given number of ids of each kind, and returns the first of each. */
export async function takeNumbers(
  transaction: Transaction,
  wanted: Partial<JobNumbers>,
): Promise<JobNumbers> {
  const next = await readNextNumbers(transaction);
  jobNumbers.put(transaction, null, {
    executions: next.executions + (wanted.executions ?? 0),
    tasks: next.tasks + (wanted.tasks ?? 0),
    schedules: next.schedules + (wanted.schedules ?? 0),
  });
  return next;
}

/** How many recent executions a retry searches for its own, as others may have started since. */
const ownLookedAtMax = 64;

async function findOwn(
  reader: Reader,
  vendor: Vendor,
  attempt: Attempt,
): Promise<Execution | null> {
  const executions = await listExecutions(reader, vendor, { limit: ownLookedAtMax });
  return executions.find(({ birthTs }) => attempt.isOurs(BigInt(birthTs))) ?? null;
}

/** The listing limit. Histories are swept long before they reach it. */
const listedMax = 5_000;

/**
 * Lists the executions of one vendor, or of all vendors of a type, newest first. An unreadable one is
 * left out, unless `isStrict` makes it throw.
 */
export async function listExecutions(
  reader: Reader,
  of: Vendor | { readonly type: string },
  { limit = listedMax, isStrict = false } = {},
): Promise<Execution[]> {
  const rows = await vendorExecutions.scanIds(reader, vendorExecutions.range(of), {
    limit,
    reverse: true,
  });
  const reads = isStrict ? jobExecutions : jobExecutions.readable;
  const found = await reads.getMany(
    reader,
    rows.map(({ execution }) => execution),
  );
  return found.filter((each) => each !== null).sort((a, b) => b.id - a.id);
}

export async function listTasks(reader: Reader, execution: Execution): Promise<Task[]> {
  const range = tasksRange(execution.firstTask, execution.taskCount);
  return (await jobTasks.readable.scan(reader, range, { limit: tasksMax })).map(
    ({ value }) => value,
  );
}

/** Returns the newest tasks of all job types, newest first. */
export async function listRecentTasks(reader: Reader, limit: number): Promise<Task[]> {
  const rows = await jobTasks.readable.scan(reader, jobTasks.range(), { limit, reverse: true });
  return rows.map(({ value }) => value);
}

/** Returns a page of the newest `recentMax` tasks. A damaged task is counted, but left out. */
export async function pageRecentTasks(
  reader: Snapshot,
  recentMax: number,
  { skip, limit }: Omit<PageWindow, "reverse">,
): Promise<{ items: Task[]; total: number }> {
  const all = jobTasks.range();
  const [newest = 0] = await jobTasks.scanIds(reader, all, { limit: 1, reverse: true });
  const window = { skip, limit: Math.max(0, Math.min(limit, recentMax - skip)), reverse: true };
  // A count of the whole table would step over all older tasks. Deleted tasks leave gaps in the IDs.
  for (let span = 2 * recentMax; ; span *= 8) {
    const first = Math.max(0, newest - span);
    const range = { ...all, start: jobTasks.key(first) };
    const { ids, total } = await idPage(reader, jobTasks, range, window);
    if (total < recentMax && first > 0) continue;
    const found = await jobTasks.readable.getMany(reader, ids);
    return { items: found.filter((task) => task !== null), total: Math.min(total, recentMax) };
  }
}

/** Stops pending tasks, and signals running ones, in any process, to stop soon. */
export function stopExecution(
  store: Store,
  id: number,
  by: Actor,
): Promise<Result<Execution, { readonly code: "execution-unknown" } | CommitFailure>> {
  return runTransaction(store, async (transaction) => {
    const execution = await jobExecutions.get(transaction, id);
    if (execution === null) return err({ code: "execution-unknown" as const });
    if (isFinal(execution.status)) return ok(execution);
    const { type: name } = execution.vendor;
    await stopAll(transaction, { tasks: await listTasks(transaction, execution), name }, by);
    return ok((await jobExecutions.get(transaction, id)) ?? execution);
  });
}

/** Stops the tasks with these ids, ignoring unknown ones. */
export function stopTasks(
  store: Store,
  ids: readonly number[],
  by: Actor,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    const found = await Promise.all(ids.map((id) => jobTasks.get(transaction, id)));
    const tasks = found.flatMap((task) => task ?? []);
    const name = [...new Set(tasks.map(({ kind }) => kind))].join(",");
    await stopAll(transaction, { tasks, name }, by);
    return ok(null);
  });
}

/** Stops the tasks, and writes an audit event if any was stopped. */
export async function stopAll(
  transaction: Transaction,
  { tasks, name }: { readonly tasks: readonly Task[]; readonly name: string },
  by: Actor,
): Promise<void> {
  let stopped = 0;
  for (const task of tasks) stopped += (await stopTask(transaction, task, by.nowMs)) ? 1 : 0;
  if (stopped > 0)
    emitJobEvent(transaction, by, { resource: "job", operation: "update", verb: "stop", name });
}

/** Returns false if the task had already ended or was already stopping. */
async function stopTask(transaction: Transaction, task: Task, nowMs: number): Promise<boolean> {
  if (task.status === "Pending") {
    await changeTask(transaction, task, { status: "Stopped", updateMs: nowMs, endMs: nowMs });
    return true;
  }
  const lease = task.status === "Running" ? await jobLeases.get(transaction, task.id) : null;
  if (lease === null || lease.isStopping) return false;
  jobLeases.put(transaction, task.id, { ...lease, isStopping: true });
  return true;
}

/** Keys deleted per transaction. */
const sweptTogetherMax = 1_000;

/** Deletes the vendor's finished executions, except for the newest `keep`. Returns their number. */
export async function sweepExecutions(store: Store, vendor: Vendor, keep: number): Promise<number> {
  const executions = await withSnapshot(store, (reader) => listExecutions(reader, vendor));
  const old = executions.slice(keep);
  let swept = 0;
  for (const execution of old.filter(({ status }) => isFinal(status))) {
    while (await sweepStep(store, execution)) {
      // Logs and tasks are deleted first, so that an interrupted sweep can still find the rest.
    }
    swept += 1;
  }
  return swept;
}

/** Returns true if more remains to be deleted. A failed commit is left to the next sweep. */
async function sweepStep(store: Store, execution: Execution): Promise<boolean> {
  const { firstTask, taskCount, vendor, id } = execution;
  const options = { limit: sweptTogetherMax, keysOnly: true };
  const result = await runTransaction<boolean, never>(store, async (transaction) => {
    for (const range of [logPiecesRange, tasksRange]) {
      const entries = await transaction.scan(range(firstTask, taskCount), options);
      for (const { key } of entries) transaction.delete(key);
      if (entries.length > 0) return ok(true);
    }
    jobExecutions.delete(transaction, id);
    vendorExecutions.delete(transaction, { ...vendor, execution: id });
    return ok(false);
  });
  return result.ok && result.value;
}

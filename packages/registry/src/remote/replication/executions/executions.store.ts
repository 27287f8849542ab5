// Stores the executions of replication policies, with their tasks and logs. They are not jobs of the
// shared queue, because their tasks are found while they run and may be very many.

import type { Reader, Snapshot, Transaction } from "@sampan/kv/txn";
import {
  deletePage,
  empty,
  fields,
  idPage,
  isSequenceNumber,
  json,
  listIds,
  listValues,
  nextNumber,
  type PageWindow,
  plainText,
  type Repair,
  table,
  u32,
} from "../../../base/index.ts";
import { policyPart, withPart } from "../keys.store.ts";
import { replicationPolicies } from "../policies/policies.store.ts";
import type { ReplicationExecution, ReplicationTask } from "./execution.core.ts";
import { countEnded, hasEnded } from "./execution.core.ts";
import { emitExecutionFailed, emitTaskFinished } from "./finished-event.store.ts";

export const executionSequence = "replication-execution-id";
/** The history is swept long before it reaches this limit. */
const listedMax = 5_000;
/** The worker writes fewer pieces than this. */
const logPiecesMax = 1_000;

export const replicationExecutions = table({
  prefix: ["replication", 4],
  key: u32,
  value: json<ReplicationExecution>(),
  name: "the replication execution",
  repair: failedExecution,
});

export const policyExecutions = table({
  ...policyPart(6, { execution: u32 }),
  value: empty,
  name: "the index entry of the replication execution",
  repair: "delete",
});

/** The executions in progress. */
export const openExecutions = table({
  ...policyPart(7, { execution: u32 }),
  value: empty,
  name: "the index entry of the running replication execution",
  repair: "delete",
});

const indexes = { all: policyExecutions, open: openExecutions };
const details = ["replication", 5] as const;

export const replicationTasks = table({
  prefix: details,
  part: 1,
  key: fields({ execution: withPart(1), task: u32 }),
  value: json<ReplicationTask>(),
  name: "the replication task",
  repair: "delete",
});

export const replicationLogs = table({
  prefix: details,
  part: 2,
  key: fields({ execution: withPart(2), task: u32, piece: u32 }),
  value: plainText,
  name: "the log of the replication task",
  repair: "delete",
});

/** The replacement is swept with its tasks like any other execution. */
async function failedExecution(
  { transaction, nowMs }: Repair,
  id: number,
): Promise<ReplicationExecution | null> {
  for (const policyId of await listIds(transaction, replicationPolicies)) {
    const row = { policy: policyId, execution: id };
    if ((await policyExecutions.get(transaction, row)) === null) continue;
    openExecutions.delete(transaction, row);
    const start = { policyId, trigger: "manual", operator: "", startMs: nowMs } as const;
    const statusText = "the record of this execution was damaged";
    return { ...newExecution(transaction, id, start), status: "Failed", statusText, endMs: nowMs };
  }
  return null;
}

export async function findExecution(
  reader: Reader,
  id: number,
): Promise<ReplicationExecution | null> {
  if (!isSequenceNumber(id)) return null;
  return await replicationExecutions.get(reader, id);
}

export function putExecution(transaction: Transaction, execution: ReplicationExecution): void {
  replicationExecutions.put(transaction, execution.id, execution);
}

/** Lists a policy's executions, or only those in progress, newest first. It omits unreadable ones. */
export async function listExecutions(
  reader: Reader,
  policyId: number,
  { index, limit = listedMax }: { readonly index: keyof typeof indexes; readonly limit?: number },
): Promise<ReplicationExecution[]> {
  const range = indexes[index].range({ policy: policyId });
  const rows = await indexes[index].scanIds(reader, range, { limit, reverse: true });
  const ids = rows.map(({ execution }) => execution);
  return (await replicationExecutions.readable.getMany(reader, ids)).flatMap(
    (found) => found ?? [],
  );
}

/** Returns a page of a policy's executions, newest first. A damaged one is counted, but left out. */
export async function pageExecutions(
  snapshot: Snapshot,
  policyId: number,
  window: PageWindow,
): Promise<{ items: ReplicationExecution[]; total: number }> {
  const range = policyExecutions.range({ policy: policyId });
  const { ids, total } = await idPage(snapshot, policyExecutions, range, {
    ...window,
    reverse: true,
  });
  const found = await replicationExecutions.readable.getMany(
    snapshot,
    ids.map(({ execution }) => execution),
  );
  return { items: found.filter((execution) => execution !== null), total };
}

type Start = Pick<
  ReplicationExecution,
  "policyId" | "trigger" | "operator" | "startMs" | "confirmed"
>;

export async function addExecution(
  transaction: Transaction,
  start: Start,
): Promise<ReplicationExecution> {
  const execution = newExecution(
    transaction,
    await nextNumber(transaction, executionSequence),
    start,
  );
  putExecution(transaction, execution);
  const row = { policy: start.policyId, execution: execution.id };
  policyExecutions.put(transaction, row, true);
  openExecutions.put(transaction, row, true);
  return execution;
}

function newExecution(transaction: Transaction, id: number, start: Start): ReplicationExecution {
  return {
    ...start,
    id,
    status: "InProgress",
    statusText: "",
    total: 0,
    inProgress: 0,
    succeed: 0,
    failed: 0,
    stopped: 0,
    isStopping: false,
    endMs: null,
    birthTs: String(transaction.startTs),
  };
}

/** Writes a task and updates the counts of its execution. */
export async function saveTask(transaction: Transaction, task: ReplicationTask): Promise<void> {
  const id = { execution: task.executionId, task: task.id };
  const before = await replicationTasks.get(transaction, id);
  let execution = await findExecution(transaction, task.executionId);
  if (execution === null || (before !== null && hasEnded(before.status))) return;
  replicationTasks.put(transaction, id, task);
  if (before === null) {
    execution = { ...execution, total: execution.total + 1, inProgress: execution.inProgress + 1 };
  }
  putExecution(transaction, hasEnded(task.status) ? countEnded(execution, task) : execution);
  if (hasEnded(task.status)) await emitTaskFinished(transaction, execution, task);
}

export interface Ending {
  readonly nowMs: number;
  /** Overrides the status that follows from the tasks. */
  readonly cause: { readonly status: "Failed" | "Stopped"; readonly text: string } | null;
}

/** As in Harbor, an execution takes the worst status of its tasks, which must all have ended. */
export async function endExecution(
  transaction: Transaction,
  id: number,
  { nowMs, cause }: Ending,
): Promise<void> {
  const execution = await findExecution(transaction, id);
  if (execution === null || hasEnded(execution.status)) return;
  const { failed, stopped, total } = execution;
  const ofTasks = failed > 0 ? "Failed" : stopped > 0 ? "Stopped" : "Succeed";
  const text = total === 0 ? "no resources need to be replicated" : execution.statusText;
  const status = cause?.status ?? ofTasks;
  putExecution(transaction, {
    ...execution,
    status,
    statusText: cause?.text ?? text,
    endMs: nowMs,
  });
  if (status === "Failed" && execution.trigger !== "event_based")
    await emitExecutionFailed(transaction, execution, nowMs);
  openExecutions.delete(transaction, { policy: execution.policyId, execution: id });
}

/** Deletes a part of the execution, and the record itself last. Returns true if more remains. */
export async function deleteExecution(
  transaction: Transaction,
  { id, policyId }: ReplicationExecution,
): Promise<boolean> {
  const { start } = replicationTasks.range({ execution: id });
  const { end } = replicationLogs.range({ execution: id });
  if (await deletePage(transaction, { start, end })) return true;
  replicationExecutions.delete(transaction, id);
  policyExecutions.delete(transaction, { policy: policyId, execution: id });
  openExecutions.delete(transaction, { policy: policyId, execution: id });
  return false;
}

export async function listTasks(reader: Reader, executionId: number): Promise<ReplicationTask[]> {
  if (!isSequenceNumber(executionId)) return [];
  const range = replicationTasks.range({ execution: executionId });
  return await listValues(reader, replicationTasks, range, { skipsDamaged: true });
}

/** Returns the pieces of a task's log, or null if there is no such task. */
export async function readLogPieces(
  reader: Reader,
  executionId: number,
  taskId: number,
): Promise<string[] | null> {
  if (!isSequenceNumber(executionId) || !isSequenceNumber(taskId)) return null;
  const id = { execution: executionId, task: taskId };
  if (!(await replicationTasks.has(reader, id))) return null;
  const pieces = await replicationLogs.scan(reader, replicationLogs.range(id), {
    limit: logPiecesMax,
  });
  return pieces.map(({ value }) => value);
}

// Stores the executions of replication policies, with their tasks and logs. They are not jobs of the
// shared queue, because their tasks are found while they run and may be very many.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { isSequenceNumber, nextNumber } from "../../../meta/settings.ts";
import {
  detailsRange,
  type ExecutionIndex,
  executionIndexKey,
  executionIndexRange,
  executionKey,
  executionOfKey,
  logRange,
  taskKey,
  tasksRange,
} from "../keys.store.ts";
import { deletePage, findRecord, listRecords, putRecord } from "../records.store.ts";
import type { ReplicationExecution, ReplicationTask } from "./execution.core.ts";
import { countEnded, hasEnded } from "./execution.core.ts";
import { emitTaskFinished } from "./finished-event.store.ts";

export const executionSequence = "replication-execution-id";
/** The history is swept long before it reaches this limit. */
const listedMax = 5_000;
/** The worker writes fewer pieces than this. */
const logPiecesMax = 1_000;
const noBytes = Buffer.alloc(0);

export async function findExecution(
  reader: Reader,
  id: number,
): Promise<ReplicationExecution | null> {
  if (!isSequenceNumber(id)) return null;
  return await findRecord<ReplicationExecution>(reader, executionKey(id));
}

export function putExecution(transaction: Transaction, execution: ReplicationExecution): void {
  putRecord(transaction, executionKey(execution.id), execution);
}

/** Lists a policy's executions, or only those in progress, newest first. */
export async function listExecutions(
  reader: Reader,
  policyId: number,
  { index, limit = listedMax }: { readonly index: ExecutionIndex; readonly limit?: number },
): Promise<ReplicationExecution[]> {
  const range = executionIndexRange(policyId, index);
  const entries = await reader.scan(range, { limit, reverse: true, keysOnly: true });
  const found = entries.map(({ key }) => findExecution(reader, executionOfKey(key)));
  return (await Promise.all(found)).flatMap((execution) => execution ?? []);
}

export async function addExecution(
  transaction: Transaction,
  fields: Pick<ReplicationExecution, "policyId" | "trigger" | "operator" | "startMs">,
): Promise<ReplicationExecution> {
  const execution: ReplicationExecution = {
    ...fields,
    id: await nextNumber(transaction, executionSequence),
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
  putExecution(transaction, execution);
  transaction.put(executionIndexKey(fields.policyId, "all", execution.id), noBytes);
  transaction.put(executionIndexKey(fields.policyId, "open", execution.id), noBytes);
  return execution;
}

/** Writes a task and updates the counts of its execution. */
export async function saveTask(transaction: Transaction, task: ReplicationTask): Promise<void> {
  const key = taskKey(task.executionId, task.id);
  const before = await findRecord<ReplicationTask>(transaction, key);
  let execution = await findExecution(transaction, task.executionId);
  if (execution === null || (before !== null && hasEnded(before.status))) return;
  putRecord(transaction, key, task);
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
  putExecution(transaction, {
    ...execution,
    status: cause?.status ?? ofTasks,
    statusText: cause?.text ?? text,
    endMs: nowMs,
  });
  transaction.delete(executionIndexKey(execution.policyId, "open", id));
}

/** Deletes a part of the execution, and the record itself last. Returns true if more remains. */
export async function deleteExecution(
  transaction: Transaction,
  { id, policyId }: ReplicationExecution,
): Promise<boolean> {
  if (await deletePage(transaction, detailsRange(id))) return true;
  transaction.delete(executionKey(id));
  transaction.delete(executionIndexKey(policyId, "all", id));
  transaction.delete(executionIndexKey(policyId, "open", id));
  return false;
}

export async function listTasks(reader: Reader, executionId: number): Promise<ReplicationTask[]> {
  if (!isSequenceNumber(executionId)) return [];
  return await listRecords<ReplicationTask>(reader, tasksRange(executionId));
}

/** Returns the pieces of a task's log, or null if there is no such task. */
export async function readLogPieces(
  reader: Reader,
  executionId: number,
  taskId: number,
): Promise<string[] | null> {
  if (!isSequenceNumber(executionId) || !isSequenceNumber(taskId)) return null;
  if ((await reader.get(taskKey(executionId, taskId))) === null) return null;
  const entries = await reader.scan(logRange(executionId, taskId), { limit: logPiecesMax });
  return entries.map(({ value }) => Buffer.from(value).toString("utf8"));
}

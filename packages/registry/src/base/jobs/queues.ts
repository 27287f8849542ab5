// The job queues, one per job type: their length, latency and paused state.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { type Actor, emitJobEvent } from "../events/actor.ts";
import { type CommitFailure, runTransaction } from "../meta/outcome.ts";
import { stopAll } from "./executions.ts";
import { changeTask, jobTasks, pausedQueues, waitingTasks } from "./records.store.ts";

/** The scheduler's queue. While it is paused, no schedule starts an execution. */
export const schedulerQueue = "SCHEDULER";

export async function isPaused(reader: Reader, kind: string): Promise<boolean> {
  return (await pausedQueues.get(reader, kind)) !== null;
}

/** Pauses or resumes a queue. Running tasks continue. */
export function setPaused(
  store: Store,
  kind: string,
  { paused, ...by }: Actor & { readonly paused: boolean },
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction) => {
    if ((await isPaused(transaction, kind)) === paused) return ok(null);
    const verb = paused ? "pause" : "resume";
    emitJobEvent(transaction, by, { resource: "job", operation: "update", verb, name: kind });
    if (paused) pausedQueues.put(transaction, kind, true);
    else pausedQueues.delete(transaction, kind);
    return ok(null);
  });
}

/** Makes a task that is due as old as the first in its queue, so that it runs right after that one. */
export async function moveToFront(
  transaction: Transaction,
  id: number,
  nowMs: number,
): Promise<void> {
  const task = await jobTasks.get(transaction, id);
  if (task?.status !== "Pending" || task.dueMs > nowMs) return;
  const queue = waitingTasks.range({ kind: task.kind });
  const [first] = await waitingTasks.scanIds(transaction, queue, { limit: 1 });
  if (first === undefined || first.dueMs >= task.dueMs) return;
  await changeTask(transaction, task, { status: "Pending", dueMs: first.dueMs, updateMs: nowMs });
}

export interface Backlog {
  /** The number of pending tasks, up to `countedMax`. */
  readonly count: number;
  /** How long the oldest pending task has been due. */
  readonly latencyMs: number;
}

export interface QueueStatus extends Backlog {
  readonly kind: string;
  readonly isPaused: boolean;
}

export const countedMax = 10_000;

export async function queueStatus(
  reader: Reader,
  kind: string,
  nowMs: number,
): Promise<QueueStatus> {
  const range = waitingTasks.range({ kind });
  const entries = await reader.scan(range, { limit: countedMax, keysOnly: true });
  const dueMs = entries[0] === undefined ? nowMs : waitingTasks.idOf(entries[0].key).dueMs;
  return {
    kind,
    count: entries.length,
    latencyMs: Math.max(0, nowMs - dueMs),
    isPaused: await isPaused(reader, kind),
  };
}

const stoppedTogetherMax = 256;

/** Stops all pending tasks of the queue, a page at a time. Running tasks continue. */
export async function stopWaiting(
  store: Store,
  kind: string,
  by: Actor,
): Promise<Result<null, CommitFailure>> {
  for (;;) {
    const options = { limit: stoppedTogetherMax };
    const step = await runTransaction<number, never>(store, async (transaction) => {
      const ids = await waitingTasks.scanIds(transaction, waitingTasks.range({ kind }), options);
      const found = await Promise.all(ids.map(({ task }) => jobTasks.get(transaction, task)));
      const tasks = found.flatMap((task) => task ?? []);
      await stopAll(transaction, { tasks, name: kind }, by);
      return ok(ids.length);
    });
    if (!step.ok) return step;
    if (step.value < stoppedTogetherMax) return ok(null);
  }
}

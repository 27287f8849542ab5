// Applies the hold (base/meta/hold.ts) to the queue. A held task stays pending, but is put off, so that it
// blocks no other task of its kind, such as a dry run. It is made due again when the hold ends.

import { type Clock, ok } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import {
  type Hold,
  type HoldReason,
  heldMsMax,
  readHold,
  reasonToWait,
  waitingText,
} from "../meta/hold.ts";
import { runTransaction } from "../meta/outcome.ts";
import { snapshotPerRead } from "../meta/snapshot.ts";
import { effectsOf, type JobKind } from "./job-kind.ts";
import { changeTask, jobTasks, type Task, waitingRange, waitingTasks } from "./records.store.ts";

const tasksTogether = 100;

/** Returns null if the task may run. */
export function whyHeld(hold: Hold, kind: Pick<JobKind, "effects">, task: Task): HoldReason | null {
  return reasonToWait(hold, effectsOf(kind, task.parameters), task.createdMs);
}

/** Returns the line for the task's log, or null if the log has it already. */
export async function putOff(
  transaction: Transaction,
  task: Task,
  { reason, nowMs }: { readonly reason: HoldReason; readonly nowMs: number },
): Promise<string | null> {
  const message = waitingText(reason);
  const times = { updateMs: nowMs, dueMs: nowMs + heldMsMax };
  await changeTask(transaction, task, { status: "Pending", isHeld: true, message, ...times });
  return message === task.message ? null : message;
}

/** Makes the tasks due that were put off and may now run. Returns false if a commit failed. */
export async function releaseHeld(clock: Clock, store: Store, kind: JobKind): Promise<boolean> {
  const nowMs = clock.now();
  const all = waitingTasks.range({ kind: kind.name });
  const later = { ...all, start: waitingRange(kind.name, nowMs).end ?? all.start };
  const pages = waitingTasks.idPages(snapshotPerRead(store), later, { limit: tasksTogether });
  for await (const ids of pages) {
    if (ids.length === 0) continue;
    const released = await runTransaction<null, never>(store, async (transaction) => {
      const [hold, tasks] = await Promise.all([
        readHold(transaction),
        jobTasks.readable.getMany(
          transaction,
          ids.map(({ task }) => task),
        ),
      ]);
      for (const task of tasks) {
        if (task?.status !== "Pending" || !task.isHeld || whyHeld(hold, kind, task)) continue;
        await changeTask(transaction, task, { status: "Pending", updateMs: nowMs, dueMs: nowMs });
      }
      return ok(null);
    });
    if (!released.ok) return false;
  }
  return true;
}

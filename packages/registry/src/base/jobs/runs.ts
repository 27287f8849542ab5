// The transactions of a task run, from claim to end. Each one reads the lease and changes nothing
// if it was lost, so at most one run of a task can write its state at any time.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { readHold } from "../meta/hold.ts";
import { type CommitFailure, runTransaction } from "../meta/outcome.ts";
import { putOff, whyHeld } from "./held-tasks.ts";
import type { JobKind } from "./job-kind.ts";
import { logLine } from "./job-log.ts";
import { type LeaseSeen, lossesMax } from "./jobs.core.ts";
import type { QueueFloors } from "./queue-floors.ts";
import { isPaused } from "./queues.ts";
import {
  type Attributes,
  changeTask,
  jobLeases,
  jobLogs,
  jobTasks,
  type Lease,
  type LogPiece,
  logPiecesRange,
  pausedQueues,
  type Task,
  type TaskChange,
  waitingRange,
  waitingTasks,
} from "./records.store.ts";

export interface Run {
  readonly task: Task;
  readonly lease: Lease;
  /** The number of the first piece of its log; earlier runs wrote those before. */
  readonly firstPiece: number;
}

/** The most leases that are read, and so the limit on tasks running across all processes. */
export const leasesMax = 1_024;

export async function listLeases(reader: Reader): Promise<Lease[]> {
  const rows = await jobLeases.scan(reader, jobLeases.range(), { limit: leasesMax });
  return rows.map(({ value }) => value);
}

export interface QueueLimits extends Pick<JobKind, "effects"> {
  readonly kind: string;
  /** How many of its tasks may run at once, in all processes. */
  readonly runsMax: number;
  /** Without them, the queue is scanned from its start. */
  readonly floors?: QueueFloors;
}

/**
 * Claims the task of this kind that has been due longest. Returns null if there is none or it may
 * not start, and "held" if the hold has put it off, after which the next one may start.
 */
export function claimTask(
  store: Store,
  { kind, runsMax, effects, floors }: QueueLimits,
  by: { readonly owner: string; readonly nowMs: number },
): Promise<Result<Run | "held" | null, CommitFailure>> {
  return runTransaction<Run | "held" | null, never>(store, async (transaction, attempt) => {
    const leases = (await listLeases(transaction)).filter((lease) => lease.kind === kind);
    const own = leases.find(({ birthTs }) => attempt.isOurs(BigInt(birthTs)));
    if (own !== undefined) return ok(await runOf(transaction, own));
    const [isClosed, hold] = await Promise.all([
      isPaused(transaction, kind),
      effects === "none" ? [] : readHold(transaction),
    ]);
    if (isClosed || leases.length >= runsMax) return ok(null);
    const range = floors?.range(kind, by.nowMs) ?? waitingRange(kind, by.nowMs);
    const [first] = await waitingTasks.scanIds(transaction, range, { limit: 1 });
    floors?.raise(kind, by.nowMs, first === undefined ? null : waitingTasks.key(first));
    const task = first && (await jobTasks.get(transaction, first.task));
    if (task === undefined || task === null) return ok(null);
    const reason = whyHeld(hold, { effects }, task);
    if (reason !== null) {
      const line = await putOff(transaction, task, { reason, nowMs: by.nowMs });
      if (line === null) return ok("held");
      const text = logLine(by.nowMs, "WARNING", line);
      putPieces(transaction, task.id, [{ number: await nextPiece(transaction, task.id), text }]);
      return ok("held");
    }
    // Serializes concurrent claims, which could otherwise both count the leases and exceed the
    // limit.
    await transaction.lock([pausedQueues.key(kind)]);
    return ok(await begin(transaction, task, by));
  });
}

async function begin(
  transaction: Transaction,
  task: Task,
  { owner, nowMs }: { readonly owner: string; readonly nowMs: number },
): Promise<Run> {
  const running = await changeTask(transaction, task, {
    status: "Running",
    runs: task.runs + 1,
    startMs: task.startMs ?? nowMs,
    ...(task.isHeld && { isHeld: false, message: "" }),
    updateMs: nowMs,
  });
  const lease: Lease = {
    task: task.id,
    kind: task.kind,
    owner,
    run: running.runs,
    beat: 0,
    isStopping: false,
    startMs: nowMs,
    beatMs: nowMs,
    birthTs: String(transaction.startTs),
  };
  jobLeases.put(transaction, lease.task, lease);
  return { task: running, lease, firstPiece: await nextPiece(transaction, task.id) };
}

async function runOf(reader: Reader, lease: Lease): Promise<Run | null> {
  const task = await jobTasks.get(reader, lease.task);
  return task && { task, lease, firstPiece: await nextPiece(reader, task.id) };
}

async function nextPiece(reader: Reader, task: number): Promise<number> {
  const options = { limit: 1, reverse: true };
  const [last] = await jobLogs.scanIds(reader, logPiecesRange(task, 1), options);
  return last === undefined ? 0 : last.piece + 1;
}

/** The progress or final report of a run. */
export interface Report {
  /** The newest pieces of its log. A piece may be sent again after it has grown. */
  readonly pieces: readonly LogPiece[];
  /** Attributes to merge into the execution's. */
  readonly attributes: Attributes;
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
}

/** Returns the renewed lease, or null if it was lost, in which case nothing is written. */
export function renewRun(
  store: Store,
  lease: Lease,
  { pieces, nowMs, quietMs = 0 }: Omit<Report, "attributes"> & Pick<Lease, "quietMs">,
): Promise<Result<Lease | null, CommitFailure>> {
  return runTransaction<Lease | null, never>(store, async (transaction) => {
    const found = await readLease(transaction, lease);
    if (found === null) return ok(null);
    const renewed = { ...found, beat: found.beat + 1, beatMs: nowMs, quietMs };
    jobLeases.put(transaction, lease.task, renewed);
    putPieces(transaction, lease.task, pieces);
    return ok(renewed);
  });
}

/** Returns the current lease, or null if it was lost. */
export async function readLease(reader: Reader, lease: Lease): Promise<Lease | null> {
  const found = await jobLeases.get(reader, lease.task);
  return found !== null && isSameRun(found, lease) ? found : null;
}

function isSameRun(a: LeaseSeen, b: LeaseSeen): boolean {
  return a.owner === b.owner && a.run === b.run;
}

export type Ending =
  | { readonly type: "done" }
  | { readonly type: "stopped" }
  /** The task is retried at `retryAtMs`, or fails for good if that is null. */
  | { readonly type: "failed"; readonly message: string; readonly retryAtMs: number | null }
  | { readonly type: "postponed"; readonly dueMs: number; readonly parameters: Attributes }
  /** The process is shutting down and leaves the task to another, or the hold has begun. */
  | { readonly type: "left" }
  /** Another worker found that the task's process is gone. */
  | { readonly type: "lost" };

/**
 * Ends the run. Returns false and writes nothing if the lease was already lost, or was renewed
 * after it was judged dead.
 */
export function endRun(
  store: Store,
  lease: Lease,
  ending: Ending,
  { pieces, attributes, nowMs }: Report,
): Promise<Result<boolean, CommitFailure>> {
  return runTransaction<boolean, never>(store, async (transaction, attempt) => {
    const found = await readLease(transaction, lease);
    const task = await jobTasks.get(transaction, lease.task);
    const isLate = ending.type === "lost" && found?.beat !== lease.beat;
    if (found === null || task === null || isLate) return ok(attempt.mayBeDone);
    const change = changeAfter(task, { ending, isStopping: found.isStopping, nowMs });
    await changeTask(transaction, task, change, attributes);
    putPieces(transaction, lease.task, pieces);
    return ok(true);
  });
}

function changeAfter(
  task: Task,
  end: { readonly ending: Ending; readonly isStopping: boolean; readonly nowMs: number },
): TaskChange {
  const { ending, isStopping, nowMs } = end;
  const ended = { updateMs: nowMs, endMs: nowMs };
  const again = { status: "Pending", updateMs: nowMs, dueMs: nowMs, isPostponed: false } as const;
  if (ending.type === "done") return { ...ended, status: "Success", message: "" };
  if (ending.type === "stopped" || isStopping) return { ...ended, status: "Stopped" };
  if (ending.type === "left") return again;
  if (ending.type === "postponed") {
    const { dueMs, parameters } = ending;
    const postponements = (task.postponements ?? 0) + 1;
    return { ...again, dueMs, parameters, postponements, isPostponed: true };
  }
  if (ending.type === "lost") {
    const losses = task.losses + 1;
    if (losses < lossesMax) return { ...again, losses };
    const message = `the job's worker process was lost ${losses} times`;
    return { ...ended, status: "Error", losses, message };
  }
  const { message, retryAtMs } = ending;
  const fails = task.fails + 1;
  if (retryAtMs === null) return { ...ended, status: "Error", fails, message };
  return { ...again, dueMs: retryAtMs, fails, message };
}

function putPieces(transaction: Transaction, task: number, pieces: readonly LogPiece[]): void {
  for (const piece of pieces) {
    jobLogs.put(transaction, { task, piece: piece.number }, piece.text);
    // The first piece records the request and is always retained; of the rest, the newest are.
    const oldest = piece.number - logPiecesMax + 1;
    if (oldest > 0) jobLogs.delete(transaction, { task, piece: oldest });
  }
}

/**
 * The pieces retained per task. With `pieceCharsMax`, a log has about a million characters at most.
 */
export const logPiecesMax = 64;

/** Returns a task's log as text, with a marker line where pieces were dropped. */
export async function readLog(reader: Reader, task: number): Promise<string> {
  const rows = await jobLogs.scan(reader, logPiecesRange(task, 1), { limit: logPiecesMax + 1 });
  let next = 0;
  const texts: string[] = [];
  for (const { id, value } of rows) {
    if (id.piece !== next) texts.push("[older lines were dropped]\n");
    texts.push(value);
    next = id.piece + 1;
  }
  return texts.join("");
}

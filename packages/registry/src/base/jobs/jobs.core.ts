// The pure decisions of the job queue: an execution's status, lease expiry and retry backoff.
//
// The worker that runs a task holds its lease and renews it every few seconds. Other workers treat
// a lease as dead if it is unchanged for `takeoverMs` on their own monotonic clock, so clocks need
// not agree. An owner that cannot renew aborts its task well before that, after `giveUpMs`. Only a
// process that was suspended entirely can still be running a task that another has restarted.

import { backoffMs } from "@sampan/env/backoff";

export type JobStatus = "Pending" | "Running" | "Stopped" | "Success" | "Error";

/** How many tasks of an execution are in which state. */
export type TaskCounts = Readonly<Record<JobStatus, number>>;

export const noTasks: TaskCounts = { Pending: 0, Running: 0, Stopped: 0, Success: 0, Error: 0 };

export function isFinal(status: JobStatus): boolean {
  return status !== "Pending" && status !== "Running";
}

/**
 * As in Harbor, an execution runs until its last task ends, and then takes the worst task status.
 */
export function executionStatus(counts: TaskCounts): JobStatus {
  if (counts.Pending > 0 || counts.Running > 0) return "Running";
  if (counts.Error > 0) return "Error";
  return counts.Stopped > 0 ? "Stopped" : "Success";
}

export const renewMs = 3_000;
export const giveUpMs = 10_000;
export const takeoverMs = 20_000;

/** The observed state of a lease. Each renewal increments `beat`. */
export interface LeaseSeen {
  readonly owner: string;
  /** Which run of the task it is for. */
  readonly run: number;
  readonly beat: number;
}

/**
 * A task fails once it has lost its process this many times, because it may be causing the crashes.
 */
export const lossesMax = 5;

const backoff = { firstMs: 10_000, maxMs: 3_600_000, jitter: 0.5 };

/**
 * Returns the exponential backoff after a task's `fails`-th failure. `fraction` (0 to 1) adds
 * jitter, so that tasks that failed together do not retry together.
 */
export function retryWaitMs(fails: number, fraction: number): number {
  return Math.round(backoffMs(backoff, fails - 1, fraction));
}

/**
 * Returns the time after which a schedule that was due at `dueMs` runs next. Missed runs collapse
 * into one, and a clock that lags the one that set `dueMs` does not repeat the run.
 */
export function nextFromMs(dueMs: number, nowMs: number): number {
  return Math.max(dueMs, nowMs);
}

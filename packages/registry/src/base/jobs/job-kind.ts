// The interface of a job type. Each feature provides its own in `jobKinds`.

import type { Env, Result } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import type { Actor } from "../events/actor.ts";
import type { Effects } from "../meta/hold.ts";
import type { CommitFailure } from "../meta/outcome.ts";
import type { JobLog } from "./job-log.ts";
import type { Backlog } from "./queues.ts";
import type { Attributes } from "./records.store.ts";

export interface JobKind {
  /** The name of its queue and its vendor type, in Harbor's terms, such as GARBAGE_COLLECTION. */
  readonly name: string;
  /** A task stays queued while the hold applies to one of them. A running one is queued again. */
  readonly effects: Effects | ((parameters: Attributes) => Effects);
  /** How many of its tasks run at once, in all processes. */
  readonly runsMax: number;
  /** The number of attempts before a task fails for good. */
  readonly triesMax: number;
  /** The number of executions retained in a vendor's history. */
  readonly kept: number;
  /**
   * A job shows progress by logging or by calling `signal.throwIfAborted()`. It is reported as hung
   * after five minutes without either, or with this flag, after an hour.
   */
  readonly hasLongSteps?: boolean;
  /**
   * Runs a task. An earlier run may have been interrupted at any point. The task succeeds if the
   * promise resolves and fails if it rejects. The signal is aborted if the task is stopped or
   * another process is to take over; the job then has a few seconds to reject
   * (`signal.throwIfAborted()`).
   */
  run(context: JobContext, parameters: Attributes, signal: AbortSignal): Promise<void>;
  /** Called when its queue is stopped, for the work of this type that does not run as jobs. */
  stopOtherWork?(by: Actor): Promise<Result<null, CommitFailure>>;
  /** Returns how much of that work is waiting. */
  countOtherWork?(reader: Snapshot, nowMs: number): Promise<Backlog>;
}

export function effectsOf({ effects }: Pick<JobKind, "effects">, parameters: Attributes): Effects {
  return typeof effects === "function" ? effects(parameters) : effects;
}

/** A job throws this to fail its task without further attempts. */
export class FinalJobError extends Error {}

/**
 * A job throws this to give up its slot while it waits for something. Its task is queued again, to
 * run after `waitMs` with `parameters`. That does not count as an attempt.
 */
export class JobPostponed extends Error {
  readonly waitMs: number;
  readonly parameters: Attributes;

  constructor(waitMs: number, parameters: Attributes) {
    super("the job is postponed");
    this.waitMs = waitMs;
    this.parameters = parameters;
  }
}

export interface JobContext {
  readonly env: Env;
  /** The id of the task's execution. */
  readonly execution: number;
  /** The task's log, which is stored with it and served by the API. */
  readonly log: JobLog;
  /** Adds attributes that are merged into the execution's when the run ends. */
  report(attributes: Attributes): void;
}

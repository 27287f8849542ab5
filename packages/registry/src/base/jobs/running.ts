// Runs one task in this process while renewing its lease. The job is aborted if the task is
// stopped, the process shuts down, the lease is lost or the hold begins.

import { AssertionError, type Env, errorMessage } from "@sampan/env";
import { type Store, StoreError } from "@sampan/kv/txn";
import { mayWait, readHold } from "../meta/hold.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import { whyHeld } from "./held-tasks.ts";
import { effectsOf, FinalJobError, type JobKind, JobPostponed } from "./job-kind.ts";
import { JobLog } from "./job-log.ts";
import { giveUpMs, renewMs, retryWaitMs } from "./jobs.core.ts";
import type { Attributes, Lease, LogPiece } from "./records.store.ts";
import { type Ending, endRun, type Run, readLease, renewRun } from "./runs.ts";

export interface RunDeps {
  readonly store: Store;
  readonly kind: JobKind;
  readonly run: Run;
  /** Monotonic milliseconds, from before the lease was taken. */
  readonly sinceMs: number;
}

/** The interval at which a run checks for a stop request and saves its log. */
const pollMs = 1_000;
/** Attempts to store the outcome. After that the lease is left for another worker to take over. */
const endTriesMax = 10;

type Why = "stopped" | "closing" | "lost" | "held";

/** Runs the task, stores its outcome and returns how it ended. */
export async function runTask(
  env: Env,
  deps: RunDeps,
  closing: AbortSignal,
): Promise<Ending["type"]> {
  const running = new Running(env, deps);
  const close = () => running.abort("closing");
  closing.addEventListener("abort", close, { once: true });
  if (closing.aborted) close();
  try {
    return await running.go();
  } finally {
    closing.removeEventListener("abort", close);
  }
}

class Running {
  readonly #env: Env;
  readonly #deps: RunDeps;
  readonly #log: JobLog;
  readonly #work = new AbortController();
  /** Aborted when the work has ended. */
  readonly #over = new AbortController();
  #why: Why | null = null;
  #attributes: Attributes = {};
  #renewedMs: number;
  #progressMs: number;

  constructor(env: Env, deps: RunDeps) {
    this.#env = env;
    this.#deps = deps;
    this.#log = new JobLog(env.clock, deps.run.firstPiece);
    this.#renewedMs = deps.sinceMs;
    this.#progressMs = deps.sinceMs;
    // Jobs check their signal between steps, also deep in shared code, so that serves as a heartbeat.
    const { signal } = this.#work;
    signal.throwIfAborted = () => {
      this.#progressMs = env.clock.monotonic();
      if (signal.aborted) throw signal.reason;
    };
  }

  abort(why: Why): void {
    if (this.#why !== null) return;
    this.#why = why;
    this.#work.abort(new Error(`the job was aborted: ${why}`));
  }

  async go(): Promise<Ending["type"]> {
    const holding = this.#holdLease();
    const ending = await this.#do().finally(() => this.#over.abort());
    await holding;
    return (await this.#end(ending)) ? ending.type : "lost";
  }

  async #do(): Promise<Ending> {
    const { kind, run } = this.#deps;
    const context = {
      env: this.#env,
      execution: run.task.execution,
      log: this.#log,
      report: (attributes: Attributes) => {
        this.#attributes = { ...this.#attributes, ...attributes };
      },
    };
    const { runs, postponements = 0, isPostponed } = run.task;
    if (runs > 1 && !isPostponed) this.#log.info(`attempt ${runs - postponements} started`);
    try {
      await kind.run(context, run.task.parameters, this.#work.signal);
      return { type: "done" };
    } catch (error) {
      // A broken invariant is not a job failure: it ends the process.
      if (error instanceof AssertionError) throw error;
      return this.#endingOf(error);
    }
  }

  #endingOf(error: unknown): Ending {
    const { kind, run } = this.#deps;
    if (this.#why === "stopped") {
      this.#log.info("stopped");
      return { type: "stopped" };
    }
    if (this.#why !== null) return { type: "left" };
    if (error instanceof JobPostponed) {
      const { waitMs, parameters } = error;
      return { type: "postponed", dueMs: this.#env.clock.now() + waitMs, parameters };
    }
    const message = errorMessage(error);
    this.#log.error(message);
    const fails = run.task.fails + 1;
    const isFinal = fails >= kind.triesMax || error instanceof FinalJobError;
    if (isFinal) return { type: "failed", message, retryAtMs: null };
    const waitMs = retryWaitMs(fails, this.#env.random.fraction());
    this.#log.info(`retrying in ${Math.round(waitMs / 1_000)} s`);
    return { type: "failed", message, retryAtMs: this.#env.clock.now() + waitMs };
  }

  /** Renews the lease until the job has ended. */
  async #holdLease(): Promise<void> {
    const { clock } = this.#env;
    const { signal } = this.#over;
    while (!signal.aborted) {
      const leftMs = this.#renewedMs + giveUpMs - clock.monotonic();
      const deadline = clock.timer(Math.max(0, leftMs), () => this.abort("lost"));
      await clock.sleep(pollMs, signal).catch(() => undefined);
      if (!signal.aborted) await this.#poll().catch((error: unknown) => this.#complain(error));
      deadline.cancel();
    }
  }

  async #poll(): Promise<void> {
    const { clock } = this.#env;
    const beganMs = clock.monotonic();
    const pieces = this.#log.unsaved();
    const isToRenew = pieces.length > 0 || beganMs - this.#renewedMs >= renewMs;
    const [lease] = await Promise.all([
      isToRenew ? this.#renew(pieces) : this.#read(),
      this.#abortIfHeld().catch((error: unknown) => this.#complain(error)),
    ]);
    if (lease === undefined) return;
    if (lease === null) this.abort("lost");
    else if (lease.isStopping) this.abort("stopped");
    if (isToRenew && lease !== null) this.#renewedMs = beganMs;
  }

  /** The task is then queued again, and its next claim puts it off. */
  async #abortIfHeld(): Promise<void> {
    const { store, kind, run } = this.#deps;
    if (!mayWait(effectsOf(kind, run.task.parameters))) return;
    if (whyHeld(await withSnapshot(store, readHold), kind, run.task)) this.abort("held");
  }

  /** Returns null if the lease is lost, or undefined if the commit failed. */
  async #renew(pieces: readonly LogPiece[]): Promise<Lease | null | undefined> {
    const { store, run } = this.#deps;
    const { clock } = this.#env;
    if (pieces.length > 0) this.#progressMs = clock.monotonic();
    const quietMs = Math.round(clock.monotonic() - this.#progressMs);
    const report = { pieces, nowMs: clock.now(), quietMs };
    const renewed = await renewRun(store, run.lease, report);
    if (!renewed.ok) return undefined;
    if (renewed.value !== null) this.#log.saved(pieces);
    return renewed.value;
  }

  async #read(): Promise<Lease | null> {
    const { store, run } = this.#deps;
    return withSnapshot(store, (snapshot) => readLease(snapshot, run.lease));
  }

  /** Returns false if the lease was already lost or the store is unavailable. */
  async #end(ending: Ending): Promise<boolean> {
    const { store, run } = this.#deps;
    const { clock } = this.#env;
    for (let tries = 0; tries < endTriesMax; tries += 1) {
      const pieces = this.#log.unsaved();
      const report = { pieces, attributes: this.#attributes, nowMs: clock.now() };
      try {
        const ended = await endRun(store, run.lease, ending, report);
        if (ended.ok) return ended.value;
      } catch (error) {
        this.#complain(error);
        if (error instanceof StoreError && error.code === "closed") return false;
      }
      await clock.sleep(pollMs);
    }
    return false;
  }

  #complain(error: unknown): void {
    if (error instanceof AssertionError) throw error;
    const { id, kind } = this.#deps.run.task;
    this.#env.log.warn("cannot write a job's progress to the metadata store", {
      job: kind,
      task: id,
      error: errorMessage(error),
    });
  }
}

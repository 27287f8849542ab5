// The job worker. It polls the queue every second, starts due tasks and requeues tasks whose
// process is gone. Any number of processes may run one. An idle worker reads one empty range and
// writes nothing.

import { type Counter, type Env, errorMessage, type Result } from "@sampan/env";
import { onTicks } from "@sampan/env/async";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import { type CommitFailure, isStoreFailure } from "../meta/outcome.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import type { Actor } from "./actor.ts";
import { Alarm } from "./alarm.ts";
import { sweepExecutions } from "./executions.ts";
import { queueRange, waitingRange } from "./job-keys.ts";
import type { JobKind } from "./job-kind.ts";
import { isFinal, judgeLease, type LeaseWatch } from "./jobs.core.ts";
import { countedMax, type QueueStatus, queueStatus, stopWaiting } from "./queues.ts";
import { type Execution, findExecution, type Lease } from "./records.ts";
import { Rewinder } from "./rewinder.ts";
import { runTask } from "./running.ts";
import { claimTask, endRun, listLeases, type Run } from "./runs.ts";
import { beginScheduled, listMoments } from "./schedules.ts";

export interface JobWorker {
  /**
   * Runs until the signal is aborted. Jobs in progress are then left to another process or the next
   * start.
   */
  run(signal: AbortSignal): Promise<void>;
  /** Polls immediately. Call it after queueing a task. */
  wake(): void;
  /** Names this process among those that share the store. */
  readonly owner: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly startedMs: number;
  /** The job types that this worker can run. */
  readonly kinds: readonly string[];
  /** Counts the pending work of a queue, including the work that does not run as jobs. */
  readQueue(reader: Snapshot, kind: string, nowMs: number): Promise<QueueStatus>;
  /** Stops the pending work of a queue. */
  stopQueue(kind: string, by: Actor): Promise<Result<null, CommitFailure>>;
}

export interface WorkerOptions {
  /** Must be stable across restarts and unique among running processes. */
  readonly owner: string;
}

const pollMs = 1_000;
const failedMs = 5_000;
/** Beyond this many tasks, only kinds that are not running start, so slow kinds block no other. */
export const runsHereMax = 8;
/** The shutdown grace period. A job that exceeds it is taken over as if the process had died. */
const closeMsMax = 8_000;

export function createJobWorker(
  env: Env,
  deps: { readonly store: Store; readonly kinds: readonly JobKind[] },
  options: WorkerOptions,
): JobWorker {
  return new QueueWorker(env, deps, options.owner);
}

class QueueWorker implements JobWorker {
  readonly #env: Env;
  readonly #store: Store;
  readonly #jobs: readonly JobKind[];
  readonly owner: string;
  readonly startedMs: number;
  readonly kinds: readonly string[];
  readonly #ended: Counter;
  /** The runs of this process, by task id. */
  readonly #runs = new Map<number, { readonly kind: JobKind; readonly ended: Promise<void> }>();
  /** The leases of other processes, by task id. */
  #watches = new Map<number, LeaseWatch>();
  /** The kinds of the runs that have ended since the last turn. */
  readonly #freed = new Set<JobKind>();
  /** Monotonic time. `wake` resets it. */
  #nextPollMs = Number.NEGATIVE_INFINITY;
  #wasQueueUsed = false;
  readonly #alarm: Alarm;
  readonly #rewinder: Rewinder;
  #failure: { readonly error: unknown } | null = null;

  constructor(
    env: Env,
    deps: { readonly store: Store; readonly kinds: readonly JobKind[] },
    owner: string,
  ) {
    this.#env = env;
    this.#alarm = new Alarm(onTicks(env.clock));
    this.#store = deps.store;
    this.#jobs = deps.kinds;
    this.owner = owner;
    this.startedMs = env.clock.now();
    this.kinds = deps.kinds.map(({ name }) => name);
    this.#rewinder = new Rewinder(env.clock, deps.store, this.kinds);
    this.#ended = env.metrics.counter("sampan_job_runs_total", {
      help: "Job runs in this process, by outcome.",
      labels: ["job", "ending"],
    });
  }

  async readQueue(reader: Snapshot, kind: string, nowMs: number): Promise<QueueStatus> {
    const status = await queueStatus(reader, kind, nowMs);
    const other = await this.#jobs
      .find(({ name }) => name === kind)
      ?.countOtherWork?.(reader, nowMs);
    if (other === undefined) return status;
    const count = Math.min(status.count + other.count, countedMax);
    return { ...status, count, latencyMs: Math.max(status.latencyMs, other.latencyMs) };
  }

  async stopQueue(kind: string, by: Actor): Promise<Result<null, CommitFailure>> {
    const stopped = await stopWaiting(this.#store, kind, by);
    const job = this.#jobs.find(({ name }) => name === kind);
    return stopped.ok && job?.stopOtherWork !== undefined ? await job.stopOtherWork(by) : stopped;
  }

  async run(signal: AbortSignal): Promise<void> {
    const wake = () => this.wake();
    signal.addEventListener("abort", wake, { once: true });
    while (!signal.aborted) {
      let waitMs = pollMs;
      try {
        const pollInMs = this.#nextPollMs - this.#env.clock.monotonic();
        if (pollInMs > 0 && (await this.#refill(signal))) waitMs = pollInMs;
        else await this.#turn(signal);
      } catch (error) {
        if (!isStoreFailure(error)) throw error;
        this.#env.log.warn("cannot read the job queue", { error: errorMessage(error) });
        waitMs = failedMs;
      }
      if (this.#failure !== null) throw this.#failure.error;
      await this.#alarm.sleep(waitMs);
    }
    const timeout = new AbortController();
    const waited = this.#env.clock.sleep(closeMsMax, timeout.signal).catch(() => undefined);
    const runs = Array.from(this.#runs.values(), ({ ended }) => ended);
    await Promise.race([waited, Promise.all(runs)]);
    timeout.abort();
  }

  wake(): void {
    this.#nextPollMs = Number.NEGATIVE_INFINITY;
    this.#alarm.ring();
  }

  /**
   * Replaces the runs that have ended. Returns true if their kinds have a backlog, in which case the
   * poll can wait until it is due. That matters because each read of the queue also passes the keys
   * of all recently finished tasks, until the store collects them.
   */
  async #refill(signal: AbortSignal): Promise<boolean> {
    const kinds = [...this.#freed];
    this.#freed.clear();
    for (const kind of kinds) {
      for (let free = kind.runsMax - this.#runsOf(kind); free > 0; free -= 1) {
        if (!(await this.#begin(kind, signal))) return false;
      }
    }
    return kinds.length > 0;
  }

  async #turn(signal: AbortSignal): Promise<void> {
    const { clock } = this.#env;
    this.#freed.clear();
    this.#nextPollMs = clock.monotonic() + pollMs;
    const seen = await this.#poll();
    for (const vendor of seen.moments) await beginScheduled(this.#store, vendor, clock.now());
    await this.#releaseDead(seen.leases);
    for (const kind of this.#jobs) {
      if (seen.moments.length === 0 && !seen.waiting.has(kind)) continue;
      for (let isStarted = true; isStarted; ) isStarted = await this.#begin(kind, signal);
    }
    if (this.#wasQueueUsed && !signal.aborted) await this.#rewinder.runIfDue();
  }

  /** While the queue has entries, such as schedules, all its parts are read together. */
  #poll() {
    return withSnapshot(this.#store, async (snapshot) => {
      const nowMs = this.#env.clock.now();
      const isQueueUsed = async () =>
        (await snapshot.scan(queueRange(), { limit: 1, keysOnly: true })).length > 0;
      if (!this.#wasQueueUsed && !(await isQueueUsed())) {
        return { leases: [], waiting: new Set<JobKind>(), moments: [] };
      }
      const kinds = this.#jobs.filter((kind) => this.#runsOf(kind) < kind.runsMax);
      const [isUsed, leases, moments, areWaiting] = await Promise.all([
        !this.#wasQueueUsed || isQueueUsed(),
        listLeases(snapshot),
        listMoments(snapshot, nowMs),
        Promise.all(kinds.map((kind) => isWaiting(snapshot, kind, nowMs))),
      ]);
      this.#wasQueueUsed = isUsed;
      const hasRoom = ({ name, runsMax }: JobKind) =>
        leases.filter((lease) => lease.kind === name).length < runsMax;
      const waiting = new Set(kinds.filter((kind, index) => areWaiting[index] && hasRoom(kind)));
      return { leases, waiting, moments };
    });
  }

  #runsOf(kind: JobKind): number {
    return [...this.#runs.values()].filter((run) => run.kind === kind).length;
  }

  /** Requeues the tasks of dead processes, including this one's from before a restart. */
  async #releaseDead(leases: readonly Lease[]): Promise<void> {
    const watches = new Map<number, LeaseWatch>();
    for (const lease of leases) {
      if (this.#runs.has(lease.task)) continue;
      const observation = { lease, nowMs: this.#env.clock.monotonic() };
      const verdict = judgeLease(this.owner, observation, this.#watches.get(lease.task) ?? null);
      if (verdict.type === "alive") {
        watches.set(lease.task, verdict.watch);
        continue;
      }
      const { task, kind, owner } = lease;
      const report = { pieces: [], attributes: {}, nowMs: this.#env.clock.now() };
      const released = await endRun(this.#store, lease, { type: "lost" }, report);
      if (!released.ok || !released.value) continue;
      this.#env.log.warn("a job's worker process was lost; the job is queued again", {
        job: kind,
        task,
        owner,
      });
      this.wake();
    }
    this.#watches = watches;
  }

  /** Starts one task of the kind. Returns false if none is due or the limits allow no more. */
  async #begin(kind: JobKind, signal: AbortSignal): Promise<boolean> {
    if (signal.aborted || (this.#runs.size >= runsHereMax && this.#runsOf(kind) > 0)) return false;
    const { clock } = this.#env;
    const sinceMs = clock.monotonic();
    const by = { owner: this.owner, nowMs: clock.now() };
    const claimed = await claimTask(this.#store, { kind: kind.name, runsMax: kind.runsMax }, by);
    if (!claimed.ok || claimed.value === null) return false;
    const run = claimed.value;
    this.#follow(run.task.id, kind, this.#do({ kind, run, sinceMs }, signal));
    return true;
  }

  #follow(task: number, kind: JobKind, run: Promise<void>): void {
    const ended: Promise<void> = run
      .catch((error: unknown) => {
        if (!isStoreFailure(error)) this.#failure = { error };
        else this.#env.log.warn("cannot delete old job history", { error: errorMessage(error) });
      })
      .then(() => {
        // A retry of the task may already be running in this process.
        if (this.#runs.get(task)?.ended === ended) this.#runs.delete(task);
        this.#freed.add(kind);
        this.#alarm.ring();
      });
    this.#runs.set(task, { kind, ended });
  }

  async #do(
    claimed: { readonly kind: JobKind; readonly run: Run; readonly sinceMs: number },
    signal: AbortSignal,
  ): Promise<void> {
    const { kind, run } = claimed;
    const ending = await runTask(this.#env, { store: this.#store, ...claimed }, signal);
    this.#ended.add(1, { job: kind.name, ending });
    if (ending === "postponed") return;
    this.#env.log.info("job run finished", { job: kind.name, task: run.task.id, ending });
    const execution = await this.#executionOf(run);
    if (signal.aborted || execution === null || !isFinal(execution.status)) return;
    await sweepExecutions(this.#store, execution.vendor, kind.kept);
  }

  async #executionOf({ task }: Run): Promise<Execution | null> {
    return withSnapshot(this.#store, (snapshot) => findExecution(snapshot, task.execution));
  }
}

async function isWaiting(reader: Reader, { name }: JobKind, nowMs: number): Promise<boolean> {
  const range = waitingRange(name, nowMs);
  return (await reader.scan(range, { limit: 1, keysOnly: true })).length > 0;
}

// The job worker. It polls the queue every second, starts due tasks and requeues tasks whose
// process is gone. Any number of processes may run one. An idle worker reads one empty range and
// writes nothing.

import type { Counter, Env, Result } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import type { Reader, Snapshot, Store } from "@sampan/kv/txn";
import type { Actor } from "../events/actor.ts";
import { readHold, reasonToWait, scopeKey, waitingText } from "../meta/hold.ts";
import { LeaseWatch } from "../meta/leases.ts";
import { type Fail, type Loop, loop, type Next } from "../meta/loop.ts";
import type { CommitFailure } from "../meta/outcome.ts";
import { withSnapshot } from "../meta/snapshot.ts";
import { sweepExecutions } from "./executions.ts";
import { releaseHeld } from "./held-tasks.ts";
import { effectsOf, type JobKind } from "./job-kind.ts";
import { isFinal, takeoverMs } from "./jobs.core.ts";
import { QueueFloors } from "./queue-floors.ts";
import { countedMax, type QueueStatus, queueStatus, stopWaiting } from "./queues.ts";
import { type Execution, jobExecutions, type Lease, queueRange } from "./records.store.ts";
import { Rewinder } from "./rewinder.ts";
import { runTask } from "./running.ts";
import { claimTask, endRun, listLeases, type Run } from "./runs.ts";
import { beginScheduled, listMoments } from "./schedules.ts";

export interface JobWorker {
  /** When it stops, jobs in progress are left to another process or the next start. */
  readonly loop: Loop;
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
  /** Returns why a new task of the queue with default parameters would wait for the hold, or null. */
  readHeld(reader: Reader, kind: string): Promise<string | null>;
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

interface Round {
  readonly signal: AbortSignal;
  readonly fail: Fail;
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
  readonly #watch: LeaseWatch;
  /** The kinds of the runs that have ended since the last turn. */
  readonly #freed = new Set<JobKind>();
  /** Monotonic time. `wake` resets it. */
  #nextPollMs = Number.NEGATIVE_INFINITY;
  #wasQueueUsed = false;
  /** The scope of the hold for which the held tasks were last examined. */
  #examinedScope: string | null = null;
  readonly #rewinder: Rewinder;
  readonly #floors: QueueFloors;
  readonly loop = loop({
    name: "job scheduling",
    effects: "mixed",
    everyMs: pollMs,
    retry: failedMs,
    run: async (signal, fail): Promise<Next> => {
      const waitMs = this.#nextPollMs - this.#env.clock.monotonic();
      if (waitMs > 0 && (await this.#refill({ signal, fail }))) return { waitMs };
      await this.#turn({ signal, fail });
      return {};
    },
    stop: () => {
      const runs = Array.from(this.#runs.values(), ({ ended }) => ended);
      return waitAtMost(this.#env, closeMsMax, Promise.all(runs));
    },
  });

  constructor(
    env: Env,
    deps: { readonly store: Store; readonly kinds: readonly JobKind[] },
    owner: string,
  ) {
    this.#env = env;
    this.#watch = new LeaseWatch(env.clock, owner, takeoverMs);
    this.#store = deps.store;
    this.#jobs = deps.kinds;
    this.owner = owner;
    this.startedMs = env.clock.now();
    this.kinds = deps.kinds.map(({ name }) => name);
    this.#floors = new QueueFloors(env.clock);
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

  async readHeld(reader: Reader, kind: string): Promise<string | null> {
    const job = this.#jobs.find(({ name }) => name === kind);
    if (job === undefined || job.effects === "none") return null;
    const reason = reasonToWait(await readHold(reader), effectsOf(job, {}));
    return reason && waitingText(reason);
  }

  async stopQueue(kind: string, by: Actor): Promise<Result<null, CommitFailure>> {
    const stopped = await stopWaiting(this.#store, kind, by);
    const job = this.#jobs.find(({ name }) => name === kind);
    return stopped.ok && job?.stopOtherWork !== undefined ? await job.stopOtherWork(by) : stopped;
  }

  wake(): void {
    this.#nextPollMs = Number.NEGATIVE_INFINITY;
    this.loop.wake();
  }

  /**
   * Replaces the runs that have ended. Returns true if their kinds have a backlog, in which case the
   * poll can wait until it is due. That matters because each read of the queue also passes the keys
   * of all recently finished tasks, until the store collects them.
   */
  async #refill(round: Round): Promise<boolean> {
    const kinds = [...this.#freed];
    this.#freed.clear();
    for (const kind of kinds) {
      for (let free = kind.runsMax - this.#runsOf(kind); free > 0; free -= 1) {
        if (!(await this.#begin(kind, round))) return false;
      }
    }
    return kinds.length > 0;
  }

  async #turn(round: Round): Promise<void> {
    const { clock } = this.#env;
    this.#freed.clear();
    this.#nextPollMs = clock.monotonic() + pollMs;
    const seen = await this.#poll();
    for (const vendor of seen.moments) await beginScheduled(this.#store, vendor, clock.now());
    await this.#releaseDead(seen.leases);
    if (this.#wasQueueUsed && seen.scope !== this.#examinedScope)
      await this.#releaseHeld(seen.scope);
    for (const kind of this.#jobs) {
      if (seen.moments.length === 0 && !seen.waiting.has(kind)) continue;
      for (let isStarted = true; isStarted;) isStarted = await this.#begin(kind, round);
    }
    if (this.#wasQueueUsed && !round.signal.aborted) await this.#rewinder.runIfDue();
  }

  async #releaseHeld(scope: string): Promise<void> {
    const kinds = this.#jobs.filter(({ effects }) => effects !== "none");
    const released = kinds.map((kind) => releaseHeld(this.#env.clock, this.#store, kind));
    if ((await Promise.all(released)).every(Boolean)) this.#examinedScope = scope;
  }

  /** While the queue has entries, such as schedules, all its parts are read together. */
  #poll() {
    return withSnapshot(this.#store, async (snapshot) => {
      const nowMs = this.#env.clock.now();
      // A cluster's stores cache a scan over many deleted keys only if it reads values.
      const isQueueUsed = async () => (await snapshot.scan(queueRange(), { limit: 1 })).length > 0;
      if (!this.#wasQueueUsed && !(await isQueueUsed())) {
        return { leases: [], waiting: new Set<JobKind>(), moments: [], scope: "" };
      }
      const kinds = this.#jobs.filter((kind) => this.#runsOf(kind) < kind.runsMax);
      const [isUsed, hold, leases, moments, areWaiting] = await Promise.all([
        !this.#wasQueueUsed || isQueueUsed(),
        readHold(snapshot),
        listLeases(snapshot),
        listMoments(snapshot, nowMs),
        Promise.all(kinds.map((kind) => this.#isWaiting(snapshot, kind, nowMs))),
      ]);
      this.#wasQueueUsed = isUsed;
      const hasRoom = ({ name, runsMax }: JobKind) =>
        leases.filter((lease) => lease.kind === name).length < runsMax;
      const waiting = new Set(kinds.filter((kind, index) => areWaiting[index] && hasRoom(kind)));
      return { leases, waiting, moments, scope: scopeKey(hold) };
    });
  }

  async #isWaiting(reader: Reader, { name }: JobKind, nowMs: number): Promise<boolean> {
    const [first] = await reader.scan(this.#floors.range(name, nowMs), {
      limit: 1,
      keysOnly: true,
    });
    this.#floors.raise(name, nowMs, first?.key ?? null);
    return first !== undefined;
  }

  #runsOf(kind: JobKind): number {
    return [...this.#runs.values()].filter((run) => run.kind === kind).length;
  }

  /** Requeues the tasks of dead processes, including this one's from before a restart. */
  async #releaseDead(leases: readonly Lease[]): Promise<void> {
    const others = leases.filter(({ task }) => !this.#runs.has(task));
    this.#watch.keepOnly(others.map(({ task }) => task));
    for (const lease of others) {
      if (!this.#watch.mayTake(lease, lease.task)) continue;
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
  }

  /** Starts or puts off one task of the kind. Returns false if none is due or the limits allow no more. */
  async #begin(kind: JobKind, { signal, fail }: Round): Promise<boolean> {
    if (signal.aborted || (this.#runs.size >= runsHereMax && this.#runsOf(kind) > 0)) return false;
    const { clock } = this.#env;
    const sinceMs = clock.monotonic();
    const by = { owner: this.owner, nowMs: clock.now() };
    const limits = { ...kind, kind: kind.name, floors: this.#floors };
    const claimed = await claimTask(this.#store, limits, by);
    if (!claimed.ok || claimed.value === null) return false;
    const run = claimed.value;
    if (run === "held") {
      // The hold may have begun after the last poll, and may end before the next.
      this.#examinedScope = null;
      return true;
    }
    this.#follow(run.task.id, kind, this.#do({ kind, run, sinceMs }, signal).catch(fail));
    return true;
  }

  #follow(task: number, kind: JobKind, run: Promise<void>): void {
    const ended: Promise<void> = run.then(() => {
      // A retry of the task may already be running in this process.
      if (this.#runs.get(task)?.ended === ended) this.#runs.delete(task);
      this.#freed.add(kind);
      this.loop.wake();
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
    return withSnapshot(this.#store, (snapshot) => jobExecutions.get(snapshot, task.execution));
  }
}

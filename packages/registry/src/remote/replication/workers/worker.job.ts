// Does the work of one policy while this process holds its lease: runs its executions, turns queued
// changes into new ones, and honours stop requests. It ends when the policy is idle or has changed.
// It also ends when the hold changes, which interrupts its transfers. The next worker skips what waits.

import { setMaxListeners } from "node:events";
import type { Wakeup } from "@sampan/env/async";
import type { Reader, Transaction } from "@sampan/kv/txn";
import {
  type Effect,
  type Hold,
  heldMsMax,
  listValues,
  readHold,
  reasonToWait,
  scanValues,
  scopeKey,
  withSnapshot,
} from "../../../base/index.ts";
import { sweepCopies } from "../deletion/copy-records.ts";
import { retryBatch, runBatch, runComparison } from "../executions/event-run.ts";
import type { ReplicationExecution } from "../executions/execution.core.ts";
import { listExecutions } from "../executions/executions.store.ts";
import { abandon, runFull } from "../executions/full-run.ts";
import { clearQueue, sweepExecutions } from "../executions/history.ts";
import type { PolicyContext } from "../executions/tasks.ts";
import { effectDigest, readRemoteUrl } from "../policies/confirmed.ts";
import { findPolicy } from "../policies/policies.store.ts";
import { followsEvents, replicatesDeletions } from "../policies/policy.core.ts";
import { hasUnreadEvents } from "../policies/status.job.ts";
import { isDigest, nameOf } from "../transfer/item.core.ts";
import {
  type Change,
  type Comparison,
  changeQueues,
  comparisons,
  isRetryDueAt,
  policyActivities,
  type Queue,
  type QueueStop,
  queueStops,
  settleChange,
  signalHeldWork,
  signalWork,
} from "./changes.store.ts";
import { isChangeHeld } from "./held-changes.store.ts";
import { Oldest } from "./oldest.core.ts";
import { isQueuePaused } from "./queue.ts";

/** Work that another process has queued is found within this time. */
const pollMs = 250;
const batchChangesMax = 500;
const activeChangesMax = 2_000;
/** Further executions wait. */
const fullRunsMax = 4;
const sweepEveryRuns = 10;

/** An execution, a batch that may become one, or another piece of background work. */
interface Run {
  readonly kind: "full" | Queue | "comparison" | "cleanup";
  readonly abort: AbortController;
  executionId: number | null;
  isStopped: boolean;
  ended: Promise<void>;
}

const isSelecting = ({ kind, executionId }: Run): boolean =>
  kind === "pending" && executionId === null;

export class PolicyWorker {
  readonly #context: PolicyContext;
  readonly #wakeup: Wakeup;
  readonly #id: number;
  readonly #hold: Hold;
  readonly #runs = new Set<Run>();
  /** The changes that belong to a run, by name. */
  readonly #active = new Map<string, Change>();
  /** The activity that was last acted on; null forces a new look at the queues. */
  #seenStamp: string | null = null;
  /** Wall clock time at which the next failing change is due. */
  #retryAtMs = 0;
  /** These leave `#runs` and `#active` between turns, so that no snapshot is older than their end. */
  readonly #ended: Run[] = [];
  readonly #settled: Change[] = [];
  #unswept = 0;
  #isInterrupted = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(context: PolicyContext, wakeup: Wakeup, hold: Hold) {
    this.#hold = hold;
    this.#context = context;
    this.#wakeup = wakeup;
    this.#id = context.sides.policy.id;
  }

  /** Returns `idle` after it has released the lease. Nothing is running when it settles. */
  async run(signal: AbortSignal): Promise<"idle" | "changed"> {
    // The transfers must end as soon as the lease is lost, even if the loop is waiting for the store.
    const interrupt = () => {
      this.#isInterrupted = true;
      for (const run of this.#runs) run.abort.abort(new Error("the replication was interrupted"));
      this.#wakeup.wake();
    };
    signal.addEventListener("abort", interrupt);
    try {
      if (!followsEvents(this.#context.sides.policy)) await clearQueue(this.#context, this.#id);
      for (;;) {
        signal.throwIfAborted();
        if (this.#failure !== null) throw this.#failure.error;
        this.#reap();
        if (!(await withSnapshot(this.#context.store, (at) => this.#turn(at)))) return "changed";
        if (this.#runs.size === 0 && this.#seenStamp !== null && (await this.#release()))
          return "idle";
        await this.#wakeup.sleep(this.#context.env.clock, pollMs);
      }
    } finally {
      signal.removeEventListener("abort", interrupt);
      interrupt();
      await Promise.all([...this.#runs].map(({ ended }) => ended));
    }
  }

  #reap(): void {
    const { store, lease, sides } = this.#context;
    const { policy } = sides;
    for (const change of this.#settled.splice(0)) this.#active.delete(nameOf(change));
    for (const run of this.#ended.splice(0)) {
      this.#runs.delete(run);
      this.#seenStamp = null;
      if (run.executionId !== null) this.#unswept += 1;
      if (run.kind !== "cleanup") this.#retryAtMs = 0;
      if (run.kind === "full" && !replicatesDeletions(policy)) {
        this.#start("cleanup", null, ({ abort }) =>
          sweepCopies({ store, lease, policy }, abort.signal),
        );
      }
    }
    if (this.#unswept >= (this.#runs.size === 0 ? 1 : sweepEveryRuns)) {
      this.#unswept = 0;
      this.#start("cleanup", null, () => sweepExecutions(this.#context, this.#id));
    }
  }

  /** Starts and stops runs. Returns false if the policy or the hold has changed. */
  async #turn(reader: Reader): Promise<boolean> {
    const { env, sides, retries } = this.#context;
    const [activity, hold] = await Promise.all([
      policyActivities.get(reader, this.#id),
      readHold(reader),
    ]);
    if (scopeKey(hold) !== scopeKey(this.#hold)) return false;
    const stamp = activity?.stamp ?? "";
    const isRetryDue = isRetryDueAt(this.#retryAtMs, env.clock.now()) && !this.#has("failing");
    if (stamp === this.#seenStamp && !isRetryDue) return true;
    this.#seenStamp = stamp;
    if ((await findPolicy(reader, this.#id))?.changeTs !== sides.policy.changeTs) return false;
    const open = await listExecutions(reader, this.#id, { index: "open" });
    const isPaused = await isQueuePaused(reader);
    const isFullHeld = this.#isHeld("sends-by-rule");
    const hasConfirmed = open.some(({ confirmed }) => confirmed !== undefined);
    const url = hasConfirmed ? await readRemoteUrl(reader, sides.policy) : "";
    for (const execution of open.reverse()) this.#attend(execution, url, isPaused || isFullHeld);
    // Resuming the queue does not signal any work, so the worker has to keep looking.
    if (isPaused && open.length > 0) this.#seenStamp = null;
    if (!followsEvents(sides.policy) || sides.refusal !== null) {
      this.#retryAtMs = Number.POSITIVE_INFINITY;
      return true;
    }
    const comparison =
      isFullHeld || this.#has("comparison")
        ? null
        : await comparisons.get(reader, { policy: this.#id });
    if (comparison !== null) this.#compare(comparison);
    const stop = await queueStops.get(reader, { policy: this.#id });
    if (stop !== null) this.#stopChanges(stop);
    // During a pause or an outage the changes stay in the queue instead of piling up as executions. The
    // order of the pushes is known only after a comparison, and a batch must join it before the next.
    const mustWait = isPaused || stop !== null || retries.isWaiting;
    if (mustWait || this.#has("comparison") || [...this.#runs].some(isSelecting)) {
      this.#seenStamp = null;
      return true;
    }
    if (this.#isHeld("sends")) {
      this.#retryAtMs = Number.POSITIVE_INFINITY;
      return true;
    }
    await this.#startBatch(reader, "pending");
    if (isRetryDue) await this.#startBatch(reader, "failing");
    return true;
  }

  #isHeld(effect: Effect): boolean {
    return reasonToWait(this.#hold, [effect]) !== null;
  }

  #has(kind: Run["kind"]): boolean {
    return [...this.#runs].some((run) => run.kind === kind);
  }

  /** `url` is the remote registry's. Only a confirmed execution needs it. */
  #attend(execution: ReplicationExecution, url: string, isPaused: boolean): void {
    const { id, trigger, isStopping, confirmed } = execution;
    const context = this.#context;
    const runs = [...this.#runs];
    const run = runs.find(({ executionId }) => executionId === id);
    if (run !== undefined) {
      if (!isStopping || run.kind === "cleanup") return;
      run.isStopped = true;
      run.abort.abort(new Error("the execution was stopped"));
      return;
    }
    // A batch learns the ID of its execution shortly after that is stored.
    const isUnclaimed = ({ kind, executionId }: Run) =>
      (kind === "pending" || kind === "failing") && executionId === null;
    if (trigger === "event_based" && runs.some(isUnclaimed)) return;
    if (isStopping || trigger === "event_based" || !context.sides.policy.enabled) {
      const text = isStopping ? "stopped" : this.#interruption();
      this.#start("cleanup", id, () => abandon(context, id, { status: "Stopped", text }));
    } else if (confirmed !== undefined && confirmed !== effectDigest(context.sides.policy, url)) {
      const text = "the replication policy or its registry's URL was changed; run it again";
      this.#start("cleanup", id, () => abandon(context, id, { status: "Failed", text }));
    } else if (!isPaused && runs.filter(({ kind }) => kind === "full").length < fullRunsMax) {
      this.#start("full", id, async ({ abort }) => {
        // The turn after the interruption fails the execution.
        const checkUrl = (current: string): void => {
          if (confirmed !== undefined && current !== url) abort.abort(new Error("the URL changed"));
        };
        await context.sides.watchingUrl(checkUrl, () => runFull(context, id, abort.signal));
        // It has probably replicated the failing changes, which a new attempt confirms.
        await this.#requeueFailing();
      });
    }
  }

  #interruption(): string {
    return followsEvents(this.#context.sides.policy)
      ? "interrupted; the remaining work continues in a later execution"
      : "the policy was disabled or changed";
  }

  #compare(comparison: Comparison): void {
    this.#start("comparison", null, async ({ abort }) => {
      // The comparison finds neither failed deletions nor references that are no longer selected.
      await this.#requeueFailing();
      await runComparison(this.#context, comparison, abort.signal);
    });
  }

  async #startBatch(reader: Reader, queue: Queue): Promise<void> {
    const context = this.#context;
    const changes = await this.#pick(reader, queue);
    if (changes.length === 0) return;
    const unsettled = new Set(changes);
    for (const change of changes) this.#active.set(nameOf(change), change);
    const onSettled = (change: Change) => {
      unsettled.delete(change);
      this.#settled.push(change);
    };
    this.#start(queue, null, async (run) => {
      const onStarted = (executionId: number) => {
        run.executionId = executionId;
        this.#seenStamp = null;
        this.#wakeup.wake();
      };
      const hooks = { signal: run.abort.signal, onStarted, onSettled };
      try {
        await (queue === "pending" ? runBatch : retryBatch)(context, changes, hooks);
      } finally {
        if (run.isStopped) await this.#park([...unsettled]);
        for (const change of [...unsettled]) onSettled(change);
      }
    });
  }

  async #pick(reader: Reader, queue: Queue): Promise<Change[]> {
    const room = Math.min(batchChangesMax, activeChangesMax - this.#active.size);
    if (room <= 0) {
      this.#seenStamp = null;
      return [];
    }
    const nowMs = this.#context.env.clock.now();
    const busy = new Set<string>();
    for (const { repository, reference } of this.#active.values()) {
      if (!isDigest(reference)) busy.add(repository);
    }
    const picked = new Oldest<Change>(room, ({ pushedMs, changedMs }) => pushedMs ?? changedMs);
    let retryAtMs = Number.POSITIVE_INFINITY;
    for await (const change of scanValues(
      reader,
      changeQueues[queue],
      changeQueues[queue].range({ policy: this.#id }),
    )) {
      // The oldest pushes of a repository can be anywhere in its range, so that is read to its end.
      if (picked.count >= room && change.repository !== picked.last?.repository) {
        this.#seenStamp = null;
        break;
      }
      // A manifest is deleted after the tags of its repository, which sort before it.
      const isBlocked =
        this.#active.has(nameOf(change)) ||
        (isDigest(change.reference) && change.deleted !== undefined && busy.has(change.repository));
      const isReleased = change.failure?.wasHeld && this.#context.sides.hold === null;
      const dueMs = change.failure === null || isReleased ? 0 : change.failure.retryAtMs;
      if (dueMs === null) continue;
      if (await isChangeHeld(reader, this.#context.sides, { change, hold: this.#hold })) continue;
      const isDue = isRetryDueAt(dueMs, nowMs);
      if (isDue && !isDigest(change.reference)) busy.add(change.repository);
      if (!isDue) retryAtMs = Math.min(retryAtMs, dueMs);
      else if (!isBlocked) picked.add(change);
      // It may become available before any run ends.
      else if (this.#active.get(nameOf(change))?.stamp !== change.stamp) this.#seenStamp = null;
    }
    if (picked.count > room) this.#seenStamp = null;
    if (queue === "failing") this.#retryAtMs = retryAtMs;
    return picked.list();
  }

  /** Parks the changes up to a stop of the job queue, once nothing else is working on them. */
  #stopChanges(stop: QueueStop): void {
    const { store, lease } = this.#context;
    for (const run of this.#runs) {
      if (run.kind !== "pending" && run.kind !== "failing") continue;
      run.isStopped = true;
      run.abort.abort(new Error("the queue was stopped"));
    }
    if ([...this.#runs].some(({ kind }) => kind !== "full")) return;
    this.#start("cleanup", null, async ({ abort }) => {
      // The events up to the stop must have been queued first.
      const { env, sides } = this.#context;
      while (await withSnapshot(store, (at) => hasUnreadEvents(at, sides.policy, stop.atMs))) {
        await env.clock.sleep(pollMs, abort.signal);
      }
      for (const queue of ["failing", "pending"] as const) {
        const range = changeQueues[queue].range({ policy: this.#id });
        const all = await withSnapshot(store, (reader) =>
          listValues(reader, changeQueues[queue], range),
        );
        const changes = all.filter(({ changedMs }) => changedMs <= stop.atMs);
        for (let start = 0; start < changes.length; start += batchChangesMax) {
          await this.#park(changes.slice(start, start + batchChangesMax));
        }
      }
      await lease.write(async (transaction) => {
        const found = await queueStops.get(transaction, { policy: this.#id });
        if (found?.atMs === stop.atMs) queueStops.delete(transaction, { policy: this.#id });
      });
    });
  }

  /** A stopped change stays visible, and waits for its next event, a comparison or a full run. */
  async #park(changes: readonly Change[]): Promise<void> {
    await this.#context.lease.write(async (transaction) => {
      for (const change of changes) {
        const failure = { message: "the execution was stopped", attempts: 0, retryAtMs: null };
        await settleChange(transaction, this.#id, { change, failure });
      }
    });
  }

  /** Makes all failed and stopped changes due. */
  async #requeueFailing(): Promise<void> {
    const { store, lease } = this.#context;
    const range = changeQueues.failing.range({ policy: this.#id });
    const changes = await withSnapshot(store, (reader) =>
      listValues(reader, changeQueues.failing, range),
    );
    for (let start = 0; start < changes.length; start += batchChangesMax) {
      await lease.write(async (transaction) => {
        for (const change of changes.slice(start, start + batchChangesMax)) {
          const failure = change.failure && { ...change.failure, retryAtMs: 0 };
          await settleChange(transaction, this.#id, { change, failure });
        }
      });
    }
  }

  #start(kind: Run["kind"], executionId: number | null, work: (run: Run) => Promise<void>): void {
    if (this.#isInterrupted) return;
    const abort = new AbortController();
    setMaxListeners(0, abort.signal);
    const run: Run = { kind, abort, executionId, isStopped: false, ended: Promise.resolve() };
    this.#runs.add(run);
    run.ended = work(run)
      .catch((error: unknown) => {
        if (!abort.signal.aborted) this.#failure ??= { error };
      })
      .then(() => {
        this.#ended.push(run);
        this.#wakeup.wake();
      });
  }

  /** Gives up the lease, unless work was queued since the last turn. */
  async #release(): Promise<boolean> {
    const stamp = this.#seenStamp;
    return await this.#context.lease.release(async (transaction: Transaction) => {
      const activity = await policyActivities.get(transaction, this.#id);
      if ((activity?.stamp ?? "") !== stamp) return false;
      if (this.#hold.length > 0) {
        const dueMs = Math.min(this.#retryAtMs, this.#context.env.clock.now() + heldMsMax);
        signalHeldWork(transaction, this.#id, { dueMs, heldBy: scopeKey(this.#hold) });
      } else if (Number.isFinite(this.#retryAtMs))
        signalWork(transaction, this.#id, this.#retryAtMs);
      else policyActivities.delete(transaction, this.#id);
      return true;
    });
  }
}

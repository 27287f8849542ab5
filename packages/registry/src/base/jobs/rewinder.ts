// Brings back the schedules and tasks that a clock has put into the future while it was ahead. The queue
// is ordered by time, so a worker's poll would not see them until then.

import { type Clock, isFuture, ok, skewMsMax } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { runTransaction } from "../meta/outcome.ts";
import { snapshotPerRead, withSnapshot } from "../meta/snapshot.ts";
import { changeTask, jobTasks, waitingTasks } from "./records.store.ts";
import { checkCron, listSchedules, moveSchedule } from "./schedules.ts";

/** A step of this process's clock is handled at once, so this is for the clocks of others. */
const intervalMs = 300_000;
/** A clock that is behind by less does not repeat a scheduled run. */
const lagMsMax = 300_000;
const tasksTogether = 100;

export class Rewinder {
  readonly #clock: Clock;
  readonly #store: Store;
  readonly #kinds: readonly string[];
  #last: { readonly wallMs: number; readonly monotonicMs: number } | null = null;
  /**
   * The time to which each schedule was moved, by its ID. A registry whose clock is still ahead runs it at
   * once and puts it off again, so it is moved to each time only once.
   */
  #moved = new Map<number, number>();

  constructor(clock: Clock, store: Store, kinds: readonly string[]) {
    this.#clock = clock;
    this.#store = store;
    this.#kinds = kinds;
  }

  /** Call it at each poll of a queue that has entries. */
  async runIfDue(): Promise<void> {
    const now = { wallMs: this.#clock.now(), monotonicMs: this.#clock.monotonic() };
    const last = this.#last;
    if (last !== null) {
      const elapsedMs = now.monotonicMs - last.monotonicMs;
      if (Math.abs(now.wallMs - last.wallMs - elapsedMs) > skewMsMax) this.#moved.clear();
      else if (elapsedMs < intervalMs) return;
    }
    // A failure waits for the next interval too, so that a damaged record cannot stop the queue.
    this.#last = now;
    for (const kind of this.#kinds) await this.#rewindTasks(kind, now.wallMs);
    await this.#rewindSchedules(now.wallMs);
  }

  async #rewindSchedules(nowMs: number): Promise<void> {
    this.#moved = new Map([...this.#moved].filter(([, nextMs]) => nextMs > nowMs));
    for (const schedule of await withSnapshot(this.#store, listSchedules)) {
      const { id, cron, nextMs } = schedule;
      const latest = checkCron(cron, nowMs + lagMsMax);
      if (this.#moved.has(id) || !latest.ok || nextMs <= latest.value.nextMs) continue;
      const next = checkCron(cron, nowMs);
      if (next.ok && (await moveSchedule(this.#store, schedule, next.value.nextMs)).ok) {
        this.#moved.set(id, next.value.nextMs);
      }
    }
  }

  /** A task that was last changed in the future starts its wait again. */
  async #rewindTasks(kind: string, nowMs: number): Promise<void> {
    const start = waitingTasks.key({ kind, dueMs: nowMs + skewMsMax, task: 0 });
    const range = { ...waitingTasks.range({ kind }), start };
    const options = { limit: tasksTogether, keysOnly: true };
    for await (const rows of waitingTasks.pages(snapshotPerRead(this.#store), range, options)) {
      await runTransaction<null, never>(this.#store, async (transaction) => {
        const reads = rows.map(({ id }) => jobTasks.get(transaction, id.task));
        for (const task of await Promise.all(reads)) {
          if (task?.status !== "Pending" || !isFuture(task.updateMs, nowMs)) continue;
          const dueMs = nowMs + Math.max(0, task.dueMs - task.updateMs);
          await changeTask(transaction, task, { status: "Pending", updateMs: nowMs, dueMs });
        }
        return ok(null);
      });
    }
  }
}

// Shows a task's failures in `br log status`, and repeats the steps that can still succeed.

import { AssertionError, type Env, errorMessage, IoError } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import type { TaskRecords } from "./task-records.ts";

/** No retry can help, so the task is paused. */
export class TaskFailure extends IoError {}

const retryPolicy = { firstMs: 500, maxMs: 10_000 };
const hungMs = 30_000;
/** `br log resume` clears the errors just after it has resumed the task. */
const pauseDelayMs = 2_000;

export class TaskErrors {
  readonly #env: Env;
  readonly #records: TaskRecords;
  /** PD may have an error from before a restart. */
  #mayBeShown = true;
  #loggedCode: string | null = null;

  constructor(env: Env, records: TaskRecords) {
    this.#env = env;
    this.#records = records;
  }

  /** Repeats the step until it succeeds. Rejects with the signal's reason, even if the step hangs. */
  async retry<Value>(step: () => Promise<Value>, signal: AbortSignal): Promise<Value> {
    const { clock } = this.#env;
    for (let attempt = 0; ; attempt++) {
      try {
        return await unlessAborted(step(), signal);
      } catch (error) {
        signal.throwIfAborted();
        if (error instanceof AssertionError) throw error;
        if (error instanceof TaskFailure) await clock.sleep(pauseDelayMs, signal);
        // Whatever a storage library throws must not stop the store.
        const failure = error instanceof IoError ? error : new IoError("io", errorMessage(error));
        await unlessAborted(this.#show(failure), signal);
      }
      await clock.sleep(backoffMs(retryPolicy, attempt), signal);
    }
  }

  /** Reports work that hangs, but waits for it: each further attempt would block another thread. */
  async watch<Value>(work: Promise<Value>, signal: AbortSignal): Promise<Value> {
    const message = `the destination has not completed a write in ${hungMs / 1000} s`;
    const timer = this.#env.clock.timer(
      hungMs,
      () => void this.#show(new IoError("timeout", message)),
    );
    return await unlessAborted(work, signal).finally(() => timer.cancel());
  }

  async clear(): Promise<void> {
    if (!this.#mayBeShown) return;
    await this.#records.clearError();
    if (this.#loggedCode !== null)
      this.#env.log.info("log backup recovered", { task: this.#records.name });
    this.#mayBeShown = false;
    this.#loggedCode = null;
  }

  async #show(error: IoError): Promise<void> {
    // The task or the store is stopping.
    if (error.code === "closed") return;
    const { clock, log } = this.#env;
    const pauses = error instanceof TaskFailure;
    if (error.code !== this.#loggedCode) {
      const fields = { task: this.#records.name, error: error.message };
      log.warn(`log backup failed; ${pauses ? "pausing the task" : "retrying"}`, fields);
    }
    this.#loggedCode = error.code;
    // If PD is down, the next attempt reports its own error.
    await this.#records.putError(error, { atMs: clock.now(), pauses }).catch(() => undefined);
    this.#mayBeShown = true;
  }
}

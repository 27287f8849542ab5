// Lets several callers wait for one run of a task, which is aborted when the last of them gives up.

interface Task {
  readonly stop: AbortController;
  readonly done: Promise<void>;
  waiters: number;
}

export class SharedTasks {
  readonly #tasks = new Map<string, Task>();

  has(name: string): boolean {
    return this.#tasks.has(name);
  }

  /**
   * Waits for the running task of this name, or starts it. If `signal` is aborted while others
   * wait, it returns at once. The last waiter waits until the task has stopped.
   */
  async join(
    name: string,
    signal: AbortSignal,
    start: (stopped: AbortSignal) => Promise<void>,
  ): Promise<void> {
    signal.throwIfAborted();
    const task = this.#tasks.get(name) ?? this.#start(name, start);
    task.waiters += 1;
    await new Promise<void>((resolve, reject) => {
      const leave = () => {
        task.waiters -= 1;
        if (task.waiters > 0) resolve();
        else task.stop.abort();
      };
      signal.addEventListener("abort", leave, { once: true });
      task.done.finally(() => signal.removeEventListener("abort", leave)).then(resolve, reject);
    });
  }

  #start(name: string, start: (stopped: AbortSignal) => Promise<void>): Task {
    const stop = new AbortController();
    const done = start(stop.signal).finally(() => this.#tasks.delete(name));
    const task = { stop, done, waiters: 0 };
    this.#tasks.set(name, task);
    return task;
  }
}

// The worker threads for large requests. A thread borrows a request's snapshot, reads and evaluates the
// rows, and returns the encoded result. It takes turns between several requests, and never waits for the
// disk itself. It starts when it is needed, and ends when it has been idle for a while.

import { Worker } from "node:worker_threads";
import { type Env, errorMessage, IoError, type Timer } from "@sampan/env";
import { busy, type Run } from "./run.ts";
import {
  packTask,
  type StallReport,
  type Task,
  type ThreadData,
  type ThreadRequest,
  type ThreadResponse,
} from "./thread-messages.ts";

export interface ThreadOptions {
  readonly countMax: number;
  /** A thread that exceeds this ends. The store is not affected. */
  readonly heapMbMax: number;
  /** See `Capacity.isTight`. */
  readonly isTight?: boolean;
  /** Aborts when the store stops. */
  readonly stopped: AbortSignal;
}

export interface TaskLimits {
  /** Asks the thread to end the task after its current batch. */
  readonly signal: AbortSignal;
  /** On the monotonic clock. */
  readonly deadlineMs: number;
}

/** Called when a read of the task's thread stalls, with a promise for its end. */
type OnStall = (read: Promise<void>) => void;

/** By default, V8 lets the young generation of each thread grow to between 48 and 192 MB. */
const youngHeapMbMax = 24;
/** A new thread must load and optimize its code again. */
const idleMsMax = 5 * 60_000;
/** A thread that is still in one batch this long after the request's deadline is stuck. */
const graceMs = 5_000;

export class QueryThreads {
  readonly #env: Env;
  readonly #options: ThreadOptions;
  #threads: QueryThread[] = [];

  constructor(env: Env, options: ThreadOptions) {
    this.#env = env;
    this.#options = options;
    options.stopped.addEventListener("abort", () => {
      for (const thread of this.#threads) thread.endIfUnneeded();
    });
  }

  /**
   * Settles once the thread holds nothing of the task, which may be long after the signal has aborted if
   * the disk hangs. Rejects only with the engine's `IoError`.
   */
  run(task: Task, limits: TaskLimits, onStall?: OnStall): Promise<Run> {
    this.#threads = this.#threads.filter(({ hasEnded }) => !hasEnded);
    let [thread] = this.#threads.toSorted((a, b) => a.load - b.load);
    if (
      thread === undefined ||
      (thread.load > 0 && this.#threads.length < this.#options.countMax)
    ) {
      thread = new QueryThread(this.#env, this.#options);
      this.#threads.push(thread);
    }
    return thread.run(task, limits, onStall);
  }
}

interface Running {
  readonly signal: AbortSignal;
  setStalled(isStalled: boolean): void;
  settle(response: ThreadResponse): void;
}

class QueryThread {
  readonly #env: Env;
  readonly #stopped: AbortSignal;
  readonly #worker: Worker;
  readonly #evaluating = new BigInt64Array(new SharedArrayBuffer(8));
  readonly #running = new Map<number, Running>();
  #lastId = 0;
  #idleTimer: Timer | null = null;
  hasEnded = false;

  constructor(env: Env, { heapMbMax, isTight = false, stopped }: ThreadOptions) {
    this.#env = env;
    this.#stopped = stopped;
    this.#worker = new Worker(new URL("./worker.js", import.meta.url), {
      workerData: { evaluating: this.#evaluating, isTight } satisfies ThreadData,
      resourceLimits: {
        maxOldGenerationSizeMb: heapMbMax,
        maxYoungGenerationSizeMb: youngHeapMbMax,
      },
    });
    this.#worker.on("message", (response: StallReport | ThreadResponse) => {
      if (this.hasEnded) return;
      if ("isStalled" in response) {
        this.#running.get(response.id)?.setStalled(response.isStalled);
        return;
      }
      this.#running.get(response.id)?.settle(response);
      if (this.load === 0)
        this.#idleTimer = env.clock.timer(idleMsMax, () => this.#end("it was idle"));
      this.endIfUnneeded();
    });
    this.#worker.on("error", (error) => {
      env.log.warn("a coprocessor thread failed", { error });
      this.#end(errorMessage(error));
    });
    this.#worker.on("exit", () => this.#end("it has exited"));
  }

  get load(): number {
    return this.#running.size;
  }

  run(task: Task, { signal, deadlineMs }: TaskLimits, onStall?: OnStall): Promise<Run> {
    const id = ++this.#lastId;
    const { clock } = this.#env;
    this.#idleTimer?.cancel();
    this.#send({ type: "run", id, task: packTask(task) });
    const cancel = (): void => {
      this.#send({ type: "cancel", id });
      this.endIfUnneeded();
    };
    signal.addEventListener("abort", cancel);
    // A task that waits for the disk, or for another task, is no reason to end the thread.
    const endIfStuck = (): void => {
      if (this.#evaluatingId() === id) this.#end("a request ran past its deadline");
      else stuck = clock.timer(graceMs, endIfStuck);
    };
    let stuck = clock.timer(deadlineMs + graceMs - clock.monotonic(), endIfStuck);
    let endStall = (): void => undefined;
    const setStalled = (isStalled: boolean): void => {
      endStall();
      if (!isStalled) return;
      const read = new Promise<void>((resolve) => {
        endStall = resolve;
      });
      onStall?.(read);
    };
    return new Promise((resolve, reject) => {
      const settle = (response: ThreadResponse): void => {
        this.#running.delete(id);
        signal.removeEventListener("abort", cancel);
        stuck.cancel();
        setStalled(false);
        if ("run" in response) resolve(response.run);
        else reject(new IoError(response.ioError.code, response.ioError.message));
      };
      this.#running.set(id, { signal, setStalled, settle });
    });
  }

  /** A thread that is left with a hung read must not keep a stopped store's process alive. */
  endIfUnneeded(): void {
    if (
      this.#stopped.aborted &&
      [...this.#running.values()].every(({ signal }) => signal.aborted)
    ) {
      this.#end("the store has stopped");
    }
  }

  #send(request: ThreadRequest): void {
    this.#worker.postMessage(request);
  }

  /** Only an atomic read is sure to see the other thread's latest write, and all of it. */
  #evaluatingId(): number {
    return Number(Atomics.load(this.#evaluating, 0)); // tidy: only a real thread writes it
  }

  /** Fails the task that the thread was evaluating, or else its oldest. Clients retry the others. */
  #end(why: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#idleTimer?.cancel();
    const blamed = this.#evaluatingId() || this.#running.keys().next().value;
    void this.#worker.terminate();
    const ending = {
      type: "failure",
      message: `the coprocessor's thread has ended: ${why}`,
    } as const;
    for (const [id, { settle }] of this.#running) {
      settle({ id, run: id === blamed ? { ending, isDescending: false } : busy("evicted") });
    }
  }
}

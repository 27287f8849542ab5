// The worker threads that evaluate large requests. A thread serves several requests, one batch at a time.
// It starts when it is needed, and ends when it has been idle for a while.

import { Worker } from "node:worker_threads";
import { type Env, errorMessage, type Timer } from "@sampan/env";
import type { Maybe } from "../../engine/engine.ts";
import type { Job, Outcome } from "./evaluation.ts";

/** An `Evaluation` on any thread. Its methods never fail. */
export interface Evaluator {
  readonly isDescending: boolean;
  /** Takes the batch, which the caller must not use again. */
  push(batch: Buffer, isLast: boolean): Maybe<Outcome | null>;
  close(): void;
}

export type ThreadRequest = { readonly id: number } & (
  | { readonly type: "start"; readonly job: Job }
  | { readonly type: "push"; readonly batch: Uint8Array; readonly isLast: boolean }
  | { readonly type: "close" }
);

/** The response to `start` and to `push`. */
export interface ThreadResponse {
  readonly id: number;
  readonly isDescending: boolean;
  readonly outcome: Outcome | null;
}

/** A thread that exceeds this ends. The store is not affected. */
const heapMbMax = 512;
const idleMsMax = 60_000;
/** A thread that has not responded this long after a request's deadline is stuck in one batch. */
const graceMs = 5_000;

const evicted: Outcome = { type: "busy", why: "evicted" };

export class QueryThreads {
  readonly #env: Env;
  readonly #countMax: number;
  readonly #stopped: AbortSignal;
  #threads: QueryThread[] = [];

  constructor(env: Env, countMax: number, stopped: AbortSignal) {
    this.#env = env;
    this.#countMax = countMax;
    this.#stopped = stopped;
    stopped.addEventListener("abort", () => {
      for (const thread of this.#threads)
        if (thread.load === 0) thread.end("the store has stopped");
    });
  }

  start(job: Job, deadlineMs: number): Promise<Evaluator> {
    this.#threads = this.#threads.filter(({ hasEnded }) => !hasEnded);
    let [thread] = this.#threads.toSorted((a, b) => a.load - b.load);
    if (thread === undefined || (thread.load > 0 && this.#threads.length < this.#countMax)) {
      thread = new QueryThread(this.#env, this.#stopped);
      this.#threads.push(thread);
    }
    return thread.start(job, deadlineMs);
  }
}

class QueryThread {
  readonly #env: Env;
  readonly #stopped: AbortSignal;
  readonly #worker: Worker;
  /** In the order of the messages, so the thread is working for the first. */
  readonly #waiting = new Map<number, (response: ThreadResponse) => void>();
  #lastId = 0;
  #idleTimer: Timer | null = null;
  hasEnded = false;
  /** The number of open evaluators. */
  load = 0;

  constructor(env: Env, stopped: AbortSignal) {
    this.#env = env;
    this.#stopped = stopped;
    this.#worker = new Worker(new URL("./worker.js", import.meta.url), {
      resourceLimits: { maxOldGenerationSizeMb: heapMbMax },
    });
    this.#worker.on("message", (response: ThreadResponse) =>
      this.#waiting.get(response.id)?.(response),
    );
    this.#worker.on("error", (error) => {
      env.log.warn("a coprocessor thread failed", { error });
      this.end(errorMessage(error));
    });
    this.#worker.on("exit", () => this.end("it has exited"));
  }

  async start(job: Job, deadlineMs: number): Promise<Evaluator> {
    const id = ++this.#lastId;
    this.load += 1;
    this.#idleTimer?.cancel();
    const { clock } = this.#env;
    const endIfStuck = (): void => {
      if (this.#waiting.keys().next().value === id) this.end("a request ran past its deadline");
      else stuck = clock.timer(graceMs, endIfStuck);
    };
    let stuck = clock.timer(deadlineMs + graceMs - clock.monotonic(), endIfStuck);
    // The data is a view of a whole frame, all of which would be copied.
    const data = new Uint8Array(job.data);
    const { isDescending, outcome } = await this.#ask({ type: "start", id, job: { ...job, data } });
    return {
      isDescending,
      push: async (batch, isLast) => {
        if (outcome !== null) return outcome;
        const moved = movable(batch);
        return (await this.#ask({ type: "push", id, batch: moved, isLast }, [moved.buffer]))
          .outcome;
      },
      close: () => this.#close(id, stuck),
    };
  }

  #ask(request: ThreadRequest, moved: readonly ArrayBuffer[] = []): Promise<ThreadResponse> {
    const { id } = request;
    if (this.hasEnded) return Promise.resolve({ id, isDescending: false, outcome: evicted });
    return new Promise((resolve) => {
      this.#waiting.set(id, (response) => {
        this.#waiting.delete(id);
        resolve(response);
      });
      this.#worker.postMessage(request, moved);
    });
  }

  #close(id: number, stuck: Timer): void {
    stuck.cancel();
    this.load -= 1;
    if (this.hasEnded) return;
    this.#worker.postMessage({ type: "close", id } satisfies ThreadRequest);
    if (this.load > 0) return;
    const idleMs = this.#stopped.aborted ? 0 : idleMsMax;
    this.#idleTimer = this.#env.clock.timer(idleMs, () => this.end("it was idle"));
  }

  /** Fails the request that the thread was working for. Clients retry the others. */
  end(why: string): void {
    if (this.hasEnded) return;
    let outcome: Outcome = {
      type: "failure",
      message: `the coprocessor's thread has ended: ${why}`,
    };
    this.hasEnded = true;
    this.#idleTimer?.cancel();
    void this.#worker.terminate();
    for (const [id, respond] of this.#waiting) {
      respond({ id, isDescending: false, outcome });
      outcome = evicted;
    }
  }
}

/** Returns bytes whose memory can be moved to another thread. Small buffers and pages share theirs. */
export function movable(bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const isShared =
    bytes.buffer.byteLength > bytes.length + Buffer.poolSize || bytes.length < Buffer.poolSize;
  return isShared ? new Uint8Array(bytes) : (bytes as Uint8Array<ArrayBuffer>);
}

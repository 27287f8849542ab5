// The codec of a real process. It works in threads, which start on demand and end when they are idle.

import { once } from "node:events";
import type { FileHandle } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";
import {
  type Env,
  err,
  errorMessage,
  ok,
  type Result,
  type Timer,
  withAnySignal,
} from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { rebuiltBytesPerMs } from "./choice.core.ts";
import { type DeltaCodec, type DeltaResult, limited } from "./codec.ts";
import { openScratchFile, type ScratchSpace, scratchIn } from "./scratch-file.ts";
import { type DeltaFailure, inputBytes, outputBytesMax, type Task } from "./tasks.ts";
import type { WorkerRequest } from "./worker.ts";

export interface ThreadedCodecOptions extends ScratchSpace {
  /** By default, half the cores and at most four. Each needs up to 150 MB. */
  readonly threadsMax?: number | undefined;
}

/** A thread's memory returns to the system only when it ends. */
const idleMs = 5_000;
const queuedMax = 64;
/** A task is stopped if it is slower than this. A delta can be built to waste time. */
const timeLimitMs = (task: Task): number => 30_000 + inputBytes(task) / 2_000;
/** A smaller blob is rebuilt too soon to tell the speed from the cost of starting. */
const measuredBytesMin = 8 * 1024 * 1024;
const startMs = 50;

export function createThreadedCodec(env: Env, options: ThreadedCodecOptions): DeltaCodec {
  const { threadsMax = Math.min(4, Math.ceil(availableParallelism() / 2)) } = options;
  const permits = new Semaphore(threadsMax, {
    queue: { max: queuedMax, error: () => new Error("too many deltas are waiting") },
  });
  const idle = new Map<Worker, Timer>();
  const running = new Set<Promise<unknown>>();
  const closed = new AbortController();
  /** For each ms of CPU time, so that one rebuild on a busy machine does not rule out all later ones. */
  let bytesPerMs = rebuiltBytesPerMs;
  /** The input of the tasks that run or wait. */
  let pendingBytes = 0;
  /** The limits of the files that are being written. */
  let reservedBytes = 0;

  /** The space stays reserved until `writing` is disposed of. */
  function openReserved(writing: DisposableStack, bytesMax: number): Promise<FileHandle> {
    const opening = openScratchFile(env, options, { bytesMax, reservedBytes });
    reservedBytes += bytesMax;
    writing.defer(() => {
      reservedBytes -= bytesMax;
    });
    return opening;
  }

  function takeThread(): Worker {
    for (const [worker, timer] of idle) {
      timer.cancel();
      idle.delete(worker);
      worker.ref();
      return worker;
    }
    // An error may arrive after an abort, when the task no longer listens.
    return new Worker(new URL("./worker.js", import.meta.url)).on("error", () => {});
  }

  function rest(worker: Worker): void {
    worker.unref();
    const timer = env.clock.timer(idleMs, () => {
      idle.delete(worker);
      void worker.terminate();
    });
    idle.set(worker, timer);
  }

  async function runInThread(
    request: WorkerRequest,
    signal: AbortSignal,
  ): Promise<Result<number, DeltaFailure>> {
    const { task } = request;
    const worker = takeThread();
    const late = new AbortController();
    const timer = env.clock.timer(timeLimitMs(task), () => late.abort());
    try {
      worker.postMessage(request);
      const [{ result, cpuMs }] = await withAnySignal([signal, late.signal], (either) =>
        once(worker, "message", { signal: either }),
      );
      rest(worker);
      if (result.ok && task.type === "apply" && task.size >= measuredBytesMin)
        bytesPerMs = (bytesPerMs + task.size / Math.max(cpuMs, 1)) / 2;
      return result;
    } catch (error) {
      // The caller may close the files next, and their numbers are then used again.
      await worker.terminate();
      throw late.signal.aborted ? new Error("the delta took too long") : error;
    } finally {
      timer.cancel();
    }
  }

  async function runToFile(task: Task, signal: AbortSignal): Promise<DeltaResult> {
    await permits.acquire(1, { signal });
    using writing = new DisposableStack();
    let file: FileHandle | null = null;
    try {
      file = await openReserved(writing, outputBytesMax(task));
      const done = await runInThread({ task, output: file.fd }, signal);
      if (!done.ok) return done;
      const scratch = scratchIn(file, done.value);
      file = null;
      return ok(scratch);
    } finally {
      permits.release();
      await file?.close();
    }
  }

  async function run(task: Task, signal: AbortSignal | undefined): Promise<DeltaResult> {
    const signals = signal === undefined ? [closed.signal] : [closed.signal, signal];
    const work = withAnySignal(signals, (either) => runToFile(task, either));
    running.add(work);
    pendingBytes += inputBytes(task);
    try {
      return await work;
    } catch (error) {
      signal?.throwIfAborted();
      return err({ code: "unavailable", message: errorMessage(error) });
    } finally {
      running.delete(work);
      pendingBytes -= inputBytes(task);
    }
  }

  return {
    async spool(chunks, bytesMax) {
      using writing = new DisposableStack();
      const file = await openReserved(writing, bytesMax);
      try {
        await file.writeFile(limited(chunks, bytesMax));
        return scratchIn(file, (await file.stat()).size);
      } catch (error) {
        await file.close();
        throw error;
      }
    },
    make: (request, signal) => run({ type: "make", ...request }, signal),
    apply: (request, signal) => run({ type: "apply", ...request }, signal),
    applyMs(size) {
      const waitingBytes = permits.hasRoom() ? 0 : pendingBytes / 2 / threadsMax;
      return startMs + (waitingBytes + size) / bytesPerMs;
    },
    async close() {
      closed.abort(new Error("the process is stopping"));
      await Promise.allSettled(running);
      for (const timer of idle.values()) timer.cancel();
      await Promise.all([...idle.keys()].map((worker) => worker.terminate()));
      idle.clear();
    },
  };
}

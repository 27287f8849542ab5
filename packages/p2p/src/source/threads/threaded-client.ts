// An HTTP client whose large downloads are received and decrypted in worker threads. A request that finds
// no thread or no spare memory runs in the calling thread, so none waits or fails for lack of them.

import { availableParallelism } from "node:os";
import { type Env, errorMessage, type Timer } from "@sampan/env";
import { type MemoryGrant, memoryBudget } from "@sampan/env/memory";
import {
  createHttpClient,
  type HttpClient,
  type HttpClientOptions,
  type HttpEnv,
  type HttpRequest,
  type HttpResponse,
  traceSend,
} from "@sampan/oci/remote";
import { runBytesMax } from "../../core/runs.ts";
import { DownloadThread } from "./thread.ts";

const MiB = 1024 * 1024;
/**
 * A thread starts when this much is requested within `demandMs`. Reading less takes the main thread less
 * CPU time than the start of a thread, which loads and compiles the HTTP client and parses the system's CAs.
 */
export const startBytesMin = 256 * MiB;
export const demandMs = 1_000;
/** A download of this size uses a thread that is already running. */
const joinBytesMin = 4 * MiB;
/** The limit for each thread. */
export const requestsMax = 8;
/** A thread's heap, TLS contexts and garbage. */
const threadBytes = 24 * MiB;
/** The thread fills one batch while the reader has the other. */
const requestBytes = 2 * runBytesMax;
export const idleMs = 10_000;
/** After a failure, no thread starts for this long, because the next one might fail in the same way. */
export const restartMs = 60_000;
/** Under a lower origin limit, a batch would wait long for its turn, and one thread is fast enough. */
const bytesPerSecondMin = 64 * MiB;

export interface ThreadOptions {
  readonly threadsMax: number;
  /** True if a GET without a closed range counts as large. A connection cannot change threads later. */
  readonly isUnsizedLarge: boolean;
}

/** Returns the `threadsMax` of a supernode's sources. `originLimit` is in bytes per second. */
export function sourceThreadsMax(env: Env, originLimit: number | null): number {
  const cores = availableParallelism();
  const isSlow = originLimit !== null && originLimit < bytesPerSecondMin;
  return cores === 1 || isSlow || memoryBudget(env).isSmall ? 0 : Math.min(cores, 4);
}

/** `connectionsMax` applies to each thread. */
export function createThreadedClient(
  env: Env & HttpEnv,
  options: HttpClientOptions,
  threads: ThreadOptions,
): HttpClient {
  // A thread cannot reach a simulated network.
  const usesThreads = threads.threadsMax > 0 && env.network === undefined;
  return usesThreads ? new ThreadedClient(env, options, threads) : createHttpClient(env, options);
}

interface Running {
  readonly thread: DownloadThread;
  readonly memory: MemoryGrant;
  idle: Timer | null;
}

class ThreadedClient implements HttpClient {
  readonly #env: Env;
  readonly #options: HttpClientOptions;
  readonly #threadOptions: ThreadOptions;
  readonly #local: HttpClient;
  readonly #running = new Set<Running>();
  /** Monotonic time before which no thread starts. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** The bytes of the sized requests since a monotonic time, or since the latest start of a thread. */
  #demand = { bytes: 0, sinceMs: Number.NEGATIVE_INFINITY };
  #isClosed = false;

  constructor(env: Env, options: HttpClientOptions, threadOptions: ThreadOptions) {
    this.#env = env;
    this.#options = options;
    this.#threadOptions = threadOptions;
    this.#local = createHttpClient(env, options);
  }

  async send(request: HttpRequest): Promise<HttpResponse> {
    const bytes = this.#expectedBytes(request);
    const memory = bytes < joinBytesMin ? null : memoryBudget(this.#env).tryTake(requestBytes);
    const running = memory && this.#choose(bytes);
    if (memory === null || running === null) {
      memory?.release();
      return await this.#local.send(request);
    }
    running.idle?.cancel();
    const onEnd = (): void => {
      memory.release();
      if (running.thread.requests > 0 || !this.#running.has(running)) return;
      running.idle = this.#env.clock.timer(idleMs, () => this.#stop(running));
    };
    const get = (traced: HttpRequest): Promise<HttpResponse> => running.thread.get(traced, onEnd);
    try {
      return await traceSend(this.#env.tracer, get)(request);
    } catch (error) {
      if (this.#running.has(running) || this.#isClosed) throw error;
      // The thread has failed, which must not look like an outage of the source.
      return await this.#local.send(request);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const running of this.#running) this.#stop(running);
    this.#local.close();
  }

  /** Returns 0 for a request that a thread cannot take. */
  #expectedBytes({ method, body, headers, repeatable, signal }: HttpRequest): number {
    if (method !== "GET" || body !== undefined || !repeatable || signal?.aborted) return 0;
    const range = /^bytes=(\d+)-(\d+)$/.exec(headers["range"] ?? "");
    if (range !== null) return Number(range[2]) - Number(range[1]) + 1;
    return this.#threadOptions.isUnsizedLarge ? Number.POSITIVE_INFINITY : 0;
  }

  /** Prefers an idle thread, then a new one, then the least busy one. */
  #choose(bytes: number): Running | null {
    const [least = null] = [...this.#running]
      .filter(({ thread }) => thread.requests < requestsMax)
      .sort((a, b) => a.thread.requests - b.thread.requests);
    if (least?.thread.requests === 0) return least;
    // A file of unknown size may be tiny, so such requests share a thread until it is full.
    if (bytes === Number.POSITIVE_INFINITY) return least ?? this.#start();
    const nowMs = this.#env.clock.monotonic();
    if (nowMs - this.#demand.sinceMs >= demandMs) this.#demand = { bytes: 0, sinceMs: nowMs };
    this.#demand.bytes += bytes;
    if (this.#demand.bytes < startBytesMin) return least;
    this.#demand.bytes = 0;
    return this.#start() ?? least;
  }

  #start(): Running | null {
    if (this.#isClosed || this.#env.clock.monotonic() < this.#pausedUntilMs) return null;
    if (this.#running.size >= this.#threadOptions.threadsMax) return null;
    const memory = memoryBudget(this.#env).tryTake(threadBytes);
    if (memory === null) return null;
    try {
      const thread = new DownloadThread(this.#options, (reason) => {
        if (this.#running.has(running)) this.#pause(reason);
        this.#stop(running);
      });
      const running: Running = { thread, memory, idle: null };
      this.#running.add(running);
      return running;
    } catch (error) {
      memory.release();
      this.#pause(errorMessage(error));
      return null;
    }
  }

  #pause(reason: string): void {
    this.#env.log.warn("a download thread failed; reads continue without it", { reason });
    this.#pausedUntilMs = this.#env.clock.monotonic() + restartMs;
  }

  #stop(running: Running): void {
    this.#running.delete(running);
    running.idle?.cancel();
    running.memory.release();
    running.thread.stop();
  }
}

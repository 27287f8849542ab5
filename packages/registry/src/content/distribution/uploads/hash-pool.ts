// Hashes uploads while they stream. A large body is hashed in a worker thread, concurrently with
// the write. A small one is hashed on the main thread, which is faster than a message round trip.
// Workers start with the first large body and exit when idle. Hot path.

import { extname } from "node:path";
import { Worker } from "node:worker_threads";
import { type Env, errorMessage, type Timer } from "@sampan/env";
import type { DigestAlgorithm } from "@sampan/oci/model";
import type { PooledBuffer } from "../upload-buffers.ts";
import type { HashAnswer, HashRequest } from "./hash-messages.ts";
import { HashState } from "./hash-state.ts";

/**
 * A stream whose first chunk is smaller is hashed on the main thread (a third of a millisecond).
 */
const workerChunkBytesMin = 256 * 1024;
const idleMs = 30_000;
/** Hashing this much costs about as much as starting a worker, so none starts for less within `idleMs`. */
const workerStartBytes = 32 * 1024 * 1024;

export interface StreamHash {
  readonly algorithm: DigestAlgorithm;
  /** Bytes that were hashed. */
  readonly bytes: number;
  /** Hashes the first `count` bytes of the buffer, which must not change until it resolves. */
  update(buffer: PooledBuffer, count: number, bodyBytes?: number): Promise<void>;
  /** Ends the stream and returns the lower-case hex hash, or null if its worker died. */
  finish(): Promise<string | null>;
  /** Ends the stream without a result; after `finish` it does nothing. */
  abandon(): void;
}

export interface HashPoolOptions {
  /** With 0, everything is hashed on the main thread, as a simulated process requires. */
  readonly workersMax: number;
}

export class HashPool {
  readonly #env: Env;
  readonly #workers: HashWorker[] = [];
  #workersMax: number;
  #nextStream = 1;
  #recent = { sinceMs: Number.NEGATIVE_INFINITY, bytes: 0 };

  constructor(env: Env, options: HashPoolOptions) {
    this.#env = env;
    this.#workersMax = options.workersMax;
  }

  /** With `pieceBytes`, the result is the concatenated hashes of the pieces of that size. */
  start(algorithm: DigestAlgorithm, pieceBytes: number = Number.POSITIVE_INFINITY): StreamHash {
    return new PooledStreamHash(algorithm, pieceBytes, (bodyBytes) =>
      this.#startInWorker(algorithm, pieceBytes, bodyBytes),
    );
  }

  /** Ends the workers; what is hashed from now on is hashed on the main thread. */
  async close(): Promise<void> {
    this.#workersMax = 0;
    await Promise.all([...this.#workers].map((worker) => worker.close()));
  }

  #startInWorker(
    algorithm: DigestAlgorithm,
    pieceBytes: number,
    bodyBytes: number,
  ): WorkerStream | null {
    if (this.#workersMax === 0) return null;
    const nowMs = this.#env.clock.monotonic();
    if (nowMs - this.#recent.sinceMs > idleMs) this.#recent = { sinceMs: nowMs, bytes: 0 };
    this.#recent.bytes += bodyBytes;
    if (this.#workers.length === 0 && this.#recent.bytes < workerStartBytes) return null;
    const stream = this.#nextStream;
    this.#nextStream += 1;
    return this.#leastBusy().open(stream, algorithm, pieceBytes);
  }

  /** Returns an idle worker, or a new one if the limit allows, or else the least busy one. */
  #leastBusy(): HashWorker {
    const least = this.#workers.reduce<HashWorker | null>(
      (best, worker) => (best === null || worker.streams < best.streams ? worker : best),
      null,
    );
    const full = this.#workers.length >= this.#workersMax;
    if (least !== null && (full || least.streams === 0)) return least;
    const worker = new HashWorker(this.#env, (gone, failure) => {
      this.#workers.splice(this.#workers.indexOf(gone), 1);
      if (failure === null) return;
      // The same cause would kill the next worker, so fall back to the slower main thread.
      this.#env.log.warn("a hashing worker exited; hashing on the main thread instead", {
        failure,
      });
      this.#workersMax = 0;
    });
    this.#workers.push(worker);
    return worker;
  }
}

/** Chooses the thread at the first chunk. A body of unknown size counts as large. */
class PooledStreamHash implements StreamHash {
  readonly algorithm: DigestAlgorithm;
  bytes = 0;
  readonly #startInWorker: (bodyBytes: number) => WorkerStream | null;
  readonly #pieceBytes: number;
  #here: HashState | null = null;
  #worker: WorkerStream | null = null;
  #lost = false;

  constructor(
    algorithm: DigestAlgorithm,
    pieceBytes: number,
    startInWorker: (bodyBytes: number) => WorkerStream | null,
  ) {
    this.algorithm = algorithm;
    this.#pieceBytes = pieceBytes;
    this.#startInWorker = startInWorker;
  }

  async update(buffer: PooledBuffer, count: number, bodyBytes = workerStartBytes): Promise<void> {
    const fresh = this.#here === null && this.#worker === null;
    if (fresh && count >= workerChunkBytesMin) this.#worker = this.#startInWorker(bodyBytes);
    this.bytes += count;
    if (this.#worker === null) {
      this.#here ??= new HashState(this.algorithm, this.#pieceBytes);
      this.#here.update(buffer.bytes.subarray(0, count));
      return;
    }
    if (!(await this.#worker.update(buffer.memory, count))) this.#lost = true;
  }

  async finish(): Promise<string | null> {
    if (this.#worker === null)
      return (this.#here ?? new HashState(this.algorithm, this.#pieceBytes)).finish();
    const hex = await this.#worker.finish();
    return this.#lost ? null : hex;
  }

  abandon(): void {
    this.#worker?.abandon();
  }
}

interface WorkerStream {
  /** Returns false if the worker has exited. */
  update(memory: SharedArrayBuffer, bytes: number): Promise<boolean>;
  /** Returns null if the worker has exited. */
  finish(): Promise<string | null>;
  abandon(): void;
}

type Waiter = (answer: HashAnswer | null) => void;

/** `failure` is null if the worker was closed deliberately. */
type OnGone = (worker: HashWorker, failure: string | null) => void;

class HashWorker {
  readonly #env: Env;
  readonly #worker: Worker;
  readonly #onGone: OnGone;
  /** For each stream, responses arrive in the order of the requests. */
  readonly #waiters = new Map<number, Waiter[]>();
  #idle: Timer | null = null;
  #gone = false;

  constructor(env: Env, onGone: OnGone) {
    this.#env = env;
    this.#onGone = onGone;
    this.#worker = new Worker(new URL(`./hash-worker${extname(import.meta.url)}`, import.meta.url));
    this.#worker.on("message", (answer: HashAnswer) => this.#answer(answer));
    this.#worker.on("error", (error) => this.#end(errorMessage(error)));
    this.#worker.on("exit", (code) => this.#end(`exit code ${code}`));
  }

  get streams(): number {
    return this.#waiters.size;
  }

  open(stream: number, algorithm: DigestAlgorithm, pieceBytes: number): WorkerStream {
    this.#idle?.cancel();
    this.#waiters.set(stream, []);
    this.#post({ type: "start", stream, algorithm, pieceBytes });
    return {
      update: async (memory, bytes) =>
        (await this.#ask({ type: "update", stream, memory, bytes })) !== null,
      finish: async () => {
        const answer = await this.#ask({ type: "finish", stream });
        return answer?.type === "finished" ? answer.hex : null;
      },
      abandon: () => {
        if (!this.#waiters.has(stream)) return;
        this.#post({ type: "abandon", stream });
        this.#forget(stream);
      },
    };
  }

  #ask(request: HashRequest): Promise<HashAnswer | null> {
    return new Promise((resolve) => {
      const waiters = this.#waiters.get(request.stream);
      if (this.#gone || waiters === undefined) return resolve(null);
      waiters.push(resolve);
      this.#post(request);
    });
  }

  #post(request: HashRequest): void {
    this.#worker.postMessage(request);
  }

  #answer(answer: HashAnswer): void {
    const waiter = this.#waiters.get(answer.stream)?.shift();
    if (answer.type === "finished") this.#forget(answer.stream);
    waiter?.(answer);
  }

  #forget(stream: number): void {
    this.#waiters.delete(stream);
    if (this.#waiters.size > 0 || this.#gone) return;
    this.#idle = this.#env.clock.timer(idleMs, () => void this.close());
  }

  /** Streams that are still open are lost. */
  async close(): Promise<void> {
    this.#end(null);
    await this.#worker.terminate();
  }

  /** The worker's streams are lost, so their uploads rehash the stored bytes. */
  #end(failure: string | null): void {
    if (this.#gone) return;
    this.#gone = true;
    this.#idle?.cancel();
    this.#onGone(this, failure);
    for (const waiter of [...this.#waiters.values()].flat()) waiter(null);
    this.#waiters.clear();
  }
}

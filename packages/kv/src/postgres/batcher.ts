// Lets concurrent requests share a round trip. A request never joins a batch that was already sent,
// and never waits for company: batches grow only while earlier ones are in flight.

import type { Clock } from "@sampan/env";
import type { Database } from "./database.ts";

export interface BatcherOptions<Request, Result> {
  readonly batchesInFlightMax: number;
  /** The limit of a batch's weight. A heavier request is sent alone. */
  readonly weightMax: number;
  /** Returns one result for each request, in order. */
  send(requests: readonly Request[]): Promise<readonly Result[]>;
}

interface Waiting<Request, Result> {
  readonly request: Request;
  readonly weight: number;
  readonly queuedMs: number;
  resolve(result: Result): void;
  reject(error: unknown): void;
}

/** The limit of queued requests. More fail with `unavailable`, as do those that wait too long. */
const queuedMax = 100_000;

export class Batcher<Request, Result> {
  readonly #clock: Clock;
  readonly #database: Pick<Database, "timeoutMs" | "unavailable">;
  readonly #options: BatcherOptions<Request, Result>;
  readonly #queue: Waiting<Request, Result>[] = [];
  #inFlight = 0;
  #isScheduled = false;

  constructor(
    clock: Clock,
    database: Pick<Database, "timeoutMs" | "unavailable">,
    options: BatcherOptions<Request, Result>,
  ) {
    this.#clock = clock;
    this.#database = database;
    this.#options = options;
  }

  async add(request: Request, weight = 1): Promise<Result> {
    if (this.#queue.length >= queuedMax) {
      throw this.#database.unavailable("too many requests are waiting");
    }
    return new Promise((resolve, reject) => {
      this.#queue.push({ request, weight, queuedMs: this.#clock.monotonic(), resolve, reject });
      this.#schedule();
    });
  }

  /** Runs after the pending promise callbacks, so that the callers that one reply woke all join. */
  #schedule(): void {
    if (this.#isScheduled || this.#queue.length === 0) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#dropExpired();
      while (this.#queue.length > 0 && this.#inFlight < this.#options.batchesInFlightMax) {
        void this.#send(this.#take());
      }
    });
  }

  #dropExpired(): void {
    const { timeoutMs } = this.#database;
    const oldestMs = this.#clock.monotonic() - timeoutMs;
    const firstLive = this.#queue.findIndex(({ queuedMs }) => queuedMs >= oldestMs);
    for (const { reject } of this.#queue.splice(0, firstLive < 0 ? queuedMax : firstLive)) {
      reject(this.#database.unavailable(`earlier requests took more than ${timeoutMs} ms`));
    }
  }

  #take(): Waiting<Request, Result>[] {
    let total = 0;
    const end = this.#queue.findIndex(({ weight }, index) => {
      total += weight;
      return index > 0 && total > this.#options.weightMax;
    });
    return this.#queue.splice(0, end < 0 ? queuedMax : end);
  }

  async #send(batch: readonly Waiting<Request, Result>[]): Promise<void> {
    this.#inFlight += 1;
    try {
      const results = await this.#options.send(batch.map(({ request }) => request));
      for (const [index, result] of results.entries()) batch[index]?.resolve(result);
    } catch (error) {
      for (const { reject } of batch) reject(error);
    } finally {
      this.#inFlight -= 1;
      this.#schedule();
    }
  }
}

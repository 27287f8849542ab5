// A weighted semaphore with a first-in, first-out queue. It can also limit the holders of each key, so
// that one slow host or project delays only its own work.

import { assert } from "../errors.ts";

export interface SemaphoreOptions {
  /** The most callers that hold one key at a time. */
  readonly perKeyMax?: number;
  /** A caller that would have to wait behind `max` others is rejected with `error()`. */
  readonly queue?: { readonly max: number; readonly error: () => Error };
}

export interface AcquireOptions {
  readonly key?: string;
  /** If it aborts before the caller's turn, the caller leaves the queue and is rejected. */
  readonly signal?: AbortSignal;
}

interface Waiter {
  readonly weight: number;
  readonly key: string | undefined;
  readonly start: () => void;
}

export class Semaphore {
  readonly #capacity: number;
  readonly #options: SemaphoreOptions;
  readonly #queue = new Set<Waiter>();
  readonly #holders = new Map<string, number>();
  #used = 0;

  constructor(capacity: number, options: SemaphoreOptions = {}) {
    this.#capacity = capacity;
    this.#options = options;
  }

  /** The number of callers in the queue. */
  get waiting(): number {
    return this.#queue.size;
  }

  /** Returns true if `acquire` would not have to wait. */
  hasRoom(weight = 1, key?: string): boolean {
    if (!this.#fits(weight) || this.#isFull(key)) return false;
    for (const waiter of this.#queue) if (!this.#isFull(waiter.key)) return false;
    return true;
  }

  /** Resolves when the weight fits. A weight above the capacity waits until nothing else is held. */
  acquire(weight = 1, { key, signal }: AcquireOptions = {}): Promise<void> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (this.hasRoom(weight, key)) {
      this.#take(weight, key);
      return Promise.resolve();
    }
    const { queue } = this.#options;
    if (queue !== undefined && this.#queue.size >= queue.max) return Promise.reject(queue.error());
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#queue.delete(waiter);
        reject(signal?.reason);
        this.#startWaiting();
      };
      const start = (): void => {
        signal?.removeEventListener("abort", leave);
        resolve();
      };
      const waiter = { weight, key, start };
      this.#queue.add(waiter);
      signal?.addEventListener("abort", leave, { once: true });
    });
  }

  /** Must be called once for each `acquire` that resolved, with the same weight and key. */
  release(weight = 1, key?: string): void {
    assert(this.#used >= weight, "a semaphore was released more often than it was acquired");
    this.#used -= weight;
    if (key !== undefined) {
      const left = (this.#holders.get(key) ?? 0) - 1;
      if (left > 0) this.#holders.set(key, left);
      else this.#holders.delete(key);
    }
    this.#startWaiting();
  }

  /** Holds the weight while the task runs. */
  async run<T>(weight: number, task: () => Promise<T>, options?: AcquireOptions): Promise<T> {
    await this.acquire(weight, options);
    try {
      return await task();
    } finally {
      this.release(weight, options?.key);
    }
  }

  #fits(weight: number): boolean {
    return this.#used === 0 || this.#used + weight <= this.#capacity;
  }

  #isFull(key: string | undefined): boolean {
    const { perKeyMax } = this.#options;
    if (key === undefined || perKeyMax === undefined) return false;
    return (this.#holders.get(key) ?? 0) >= perKeyMax;
  }

  #take(weight: number, key: string | undefined): void {
    this.#used += weight;
    if (key !== undefined) this.#holders.set(key, (this.#holders.get(key) ?? 0) + 1);
  }

  /** A caller that waits for its key lets others pass. One that waits for capacity does not. */
  #startWaiting(): void {
    for (const waiter of this.#queue) {
      if (this.#isFull(waiter.key)) continue;
      if (!this.#fits(waiter.weight)) return;
      this.#queue.delete(waiter);
      this.#take(waiter.weight, waiter.key);
      waiter.start();
    }
  }
}

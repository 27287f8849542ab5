// Limits on what a replication worker does at once.

import type { Clock } from "@sampan/env";

/** Calls `visit` for each value, `lanes` at a time. After an error it starts no more, and rethrows. */
export async function forEachAtOnce<Value>(
  values: readonly Value[],
  lanes: number,
  visit: (value: Value) => Promise<void>,
): Promise<void> {
  const queue = values.values();
  const errors: unknown[] = [];
  const work = async (): Promise<void> => {
    for (const value of queue) {
      if (errors.length > 0) return;
      await visit(value).catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: Math.min(lanes, values.length) }, work));
  if (errors.length > 0) throw errors[0];
}

/** Admits `limit` holders of each name at a time, in the order of their arrival. */
export class Semaphores {
  readonly #limit: number;
  readonly #held = new Map<string, { count: number; readonly waiting: Set<() => void> }>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  async hold<Value>(name: string, signal: AbortSignal, run: () => Promise<Value>): Promise<Value> {
    const release = await this.acquire(name, signal);
    try {
      return await run();
    } finally {
      release();
    }
  }

  /** Returns the function that releases it, which must be called once. */
  async acquire(name: string, signal: AbortSignal): Promise<() => void> {
    signal.throwIfAborted();
    const held = this.#held.get(name) ?? { count: 0, waiting: new Set<() => void>() };
    this.#held.set(name, held);
    if (held.count < this.#limit) held.count += 1;
    else await waitIn(held.waiting, signal);
    return () => {
      const [next] = held.waiting;
      if (next !== undefined) next();
      else if (--held.count === 0) this.#held.delete(name);
    };
  }
}

/** Waits until the function that it adds to `waiting` is called. */
export function waitIn(waiting: Set<() => void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const leave = () => {
      waiting.delete(leave);
      signal.removeEventListener("abort", leave);
      if (signal.aborted) reject(signal.reason);
      else resolve();
    };
    waiting.add(leave);
    signal.addEventListener("abort", leave);
  });
}

/** A sleep that ends early if `ring` is called during it or since the last one. */
export class Alarm {
  readonly #clock: Clock;
  #hasRung = false;
  #wake: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly ring = (): void => {
    this.#hasRung = true;
    this.#wake?.();
  };

  async sleep(ms: number): Promise<void> {
    if (!this.#hasRung) {
      await new Promise<void>((resolve) => {
        const timer = this.#clock.timer(ms, resolve);
        this.#wake = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    this.#wake = null;
    this.#hasRung = false;
  }
}

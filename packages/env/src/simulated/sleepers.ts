// Simulated sleeps, with one listener for all that share a signal: to add and remove one for each costs more
// than the sleep. The listener stays, which a process that runs for months could not afford (see sleep.ts).

import type { Clock } from "../env.ts";

export class Sleepers {
  /** What ends the sleeps, of signals that are not aborted. */
  readonly #aborts = new WeakMap<AbortSignal, Set<() => void>>();

  /** As `Clock.sleep`. */
  sleep(timer: Clock["timer"], ms: number, signal?: AbortSignal): Promise<void> {
    if (signal === undefined) return new Promise((resolve) => timer(ms, resolve));
    if (signal.aborted) return Promise.reject(signal.reason);
    const aborts = this.#aborts.get(signal) ?? this.#listen(signal);
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        waiting.cancel();
        reject(signal.reason);
      };
      const waiting = timer(ms, () => {
        aborts.delete(abort);
        resolve();
      });
      aborts.add(abort);
    });
  }

  #listen(signal: AbortSignal): Set<() => void> {
    const aborts = new Set<() => void>();
    const abortAll = (): void => {
      this.#aborts.delete(signal);
      for (const abort of aborts) abort();
    };
    signal.addEventListener("abort", abortAll, { once: true });
    this.#aborts.set(signal, aborts);
    return aborts;
  }
}

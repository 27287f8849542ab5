// A real clock that a test can fast-forward, for tests over real sockets.

import type { Clock, Timer } from "@sampan/env";

export interface PassingClock extends Clock {
  /** Advances the clock in steps, firing due timers and letting socket IO run in between. */
  pass(ms: number): Promise<void>;
}

interface Waiting {
  readonly dueMs: number;
  readonly fire: () => void;
  readonly real: Timer;
}

const stepMs = 250;

export function createPassingClock(real: Clock): PassingClock {
  const waiting = new Set<Waiting>();
  let passedMs = 0;
  const monotonic = () => real.monotonic() + passedMs;

  const timer = (ms: number, fire: () => void): Timer => {
    const entry: Waiting = {
      dueMs: monotonic() + ms,
      fire,
      real: real.timer(ms, () => {
        if (waiting.delete(entry)) fire();
      }),
    };
    waiting.add(entry);
    return {
      cancel: () => {
        waiting.delete(entry);
        entry.real.cancel();
      },
    };
  };

  const fireDue = (): void => {
    const due = [...waiting].filter(({ dueMs }) => dueMs <= monotonic());
    for (const entry of due.sort((a, b) => a.dueMs - b.dueMs)) {
      if (!waiting.delete(entry)) continue;
      entry.real.cancel();
      entry.fire();
    }
  };

  const sleep = (ms: number, signal?: AbortSignal): Promise<void> =>
    new Promise((resolve, reject) => {
      const abort = () => {
        wake.cancel();
        reject(signal?.reason);
      };
      const wake = timer(ms, () => {
        signal?.removeEventListener("abort", abort);
        resolve();
      });
      if (signal?.aborted) abort();
      else signal?.addEventListener("abort", abort);
    });

  return {
    ...real,
    now: () => real.now() + passedMs,
    monotonic,
    timer,
    sleep,
    pass: async (ms) => {
      for (let leftMs = ms; leftMs > 0; leftMs -= stepMs) {
        passedMs += Math.min(leftMs, stepMs);
        fireDue();
        await real.sleep(1);
      }
    },
  };
}

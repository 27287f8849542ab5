// A wait with a time limit.

import type { Env } from "../env.ts";

/** Waits for the promise for at most `ms`, then returns null. The work itself continues. */
export function waitAtMost<Value>(
  env: Env,
  ms: number,
  promise: Promise<Value>,
): Promise<Value | null> {
  return new Promise((resolve, reject) => {
    const timer = env.clock.timer(Math.max(ms, 0), () => resolve(null));
    promise.finally(() => timer.cancel()).then(resolve, reject);
  });
}

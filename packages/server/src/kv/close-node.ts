// Ends a store or a placement driver (PD) member within a time limit. An engine cannot be closed
// while its disk hangs, and leaving it open loses nothing, like a crash.

import type { Env } from "@sampan/env";
import type { Closers } from "../closers.ts";

/** For the leader transfers and the engines. Kubernetes kills a pod after 30 s. */
const closeMsMax = 20_000;

export function closeLimitMs(drainMs: number): number {
  // A process has up to two gRPC ports.
  return closeMsMax + 2 * drainMs;
}

/** Returns a message for the operator if the node is still open at the time limit, otherwise null. */
export function closeNode(
  { clock }: Pick<Env, "clock">,
  closers: Pick<Closers, "close">,
  drainMs: number,
): Promise<string | null> {
  const limitMs = closeLimitMs(drainMs);
  const seconds = Math.round(limitMs / 1_000);
  const late = `could not close the data within ${seconds} s: check the disk; no acknowledged write is lost`;
  return new Promise((resolve, reject) => {
    const timer = clock.timer(limitMs, () => resolve(late));
    closers
      .close()
      .then(() => resolve(null), reject)
      .finally(() => timer.cancel());
  });
}

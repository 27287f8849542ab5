// The rate limit that all connections and files of one dfget share.

import type { Clock } from "@sampan/env";
import { RateLimiter } from "@sampan/env/async";
import type { DownloadDeps } from "./download.ts";

/** `rate` is in bytes per second, or null for no limit. */
export function createThrottle(clock: Clock, rate: number | null): DownloadDeps["throttle"] {
  const limiter = new RateLimiter(clock, rate);
  return async (bytes, signal) => {
    limiter.spend(bytes);
    const debtMs = limiter.debtMs();
    if (debtMs > 0) await clock.sleep(debtMs, signal);
  };
}

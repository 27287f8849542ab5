// The rate limit that all connections and files of one dfget share.

import type { Clock } from "@sampan/env";
import { TokenBucket } from "../exchange/token-bucket.ts";
import type { DownloadDeps } from "./download.ts";

/** `rate` is in bytes per second, or null for no limit. */
export function createThrottle(clock: Clock, rate: number | null): DownloadDeps["throttle"] {
  const bucket = new TokenBucket(clock, rate);
  return async (bytes, signal) => {
    bucket.spend(bytes);
    const debtMs = bucket.debtMs();
    if (debtMs > 0) await clock.sleep(debtMs, signal);
  };
}

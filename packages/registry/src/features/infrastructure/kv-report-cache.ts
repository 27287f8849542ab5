// Limits the load that open portal pages put on PD, and the time that a request waits for it.

import { type Clock, err, errorMessage, ok, type Result } from "@sampan/env";
import type { KvReport, KvSource } from "./sources.ts";

const timeoutMs = 5_000;
/** A result is reused for this long, or for `freshTimes` the time it took if that is longer. */
const freshMsMin = 1_000;
const freshTimes = 2;

export type ReadKv = () => Promise<Result<KvReport, string>>;

/** At most one read runs at a time. It continues after a timeout, so a later request can use it. */
export function cacheKvReports(clock: Clock, source: KvSource): ReadKv {
  let latest: ReturnType<ReadKv> | null = null;
  let expiresMs = 0;

  const read: ReadKv = async () => {
    const startedMs = clock.monotonic();
    expiresMs = Number.POSITIVE_INFINITY;
    const result = await source.read().then(ok, (error: unknown) => err(errorMessage(error)));
    const nowMs = clock.monotonic();
    expiresMs = nowMs + Math.max(freshMsMin, result.ok ? (nowMs - startedMs) * freshTimes : 0);
    return result;
  };

  return () =>
    new Promise((resolve) => {
      if (latest === null || clock.monotonic() >= expiresMs) latest = read();
      const timer = clock.timer(timeoutMs, () =>
        resolve(err(`no response within ${timeoutMs / 1000} s`)),
      );
      void latest.then(resolve).finally(() => timer.cancel());
    });
}

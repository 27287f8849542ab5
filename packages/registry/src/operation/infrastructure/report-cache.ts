// Limits the load that open portal pages put on PD or a supernode, and the time that they wait.

import { type Clock, err, errorMessage, ok, type Result } from "@sampan/env";

const defaultTimeoutMs = 5_000;
/** A result is reused for this long, or for `freshTimes` the time it took if that is longer. */
const freshMsMin = 1_000;
const freshTimes = 2;

export type ReadReport<Report> = (timeoutMs?: number) => Promise<Result<Report, string>>;

/** At most one read runs at a time. It continues after a timeout, so a later request can use it. */
export function cacheReports<Report>(
  clock: Clock,
  source: { read(): Promise<Report> },
): ReadReport<Report> {
  let latest: ReturnType<ReadReport<Report>> | null = null;
  let expiresMs = 0;

  const read: ReadReport<Report> = async () => {
    const startedMs = clock.monotonic();
    expiresMs = Number.POSITIVE_INFINITY;
    const result = await source.read().then(ok, (error: unknown) => err(errorMessage(error)));
    const nowMs = clock.monotonic();
    expiresMs = nowMs + Math.max(freshMsMin, result.ok ? (nowMs - startedMs) * freshTimes : 0);
    return result;
  };

  return (timeoutMs = defaultTimeoutMs) =>
    new Promise((resolve) => {
      if (latest === null || clock.monotonic() >= expiresMs) latest = read();
      const timer = clock.timer(timeoutMs, () =>
        resolve(err(`no response within ${timeoutMs / 1000} s`)),
      );
      void latest.then(resolve).finally(() => timer.cancel());
    });
}

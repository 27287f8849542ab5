// The series of the registry's history.

import { type Env, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import type { Series } from "@sampan/env/history";
import type { Store } from "@sampan/kv/txn";
import type { RequestCounts, RequestTotals } from "../../base/index.ts";
import { sumBlobBytes } from "../../content/index.ts";

export interface RegistrySeries {
  readonly series: readonly Series[];
  /** Measures the space from time to time, until the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

/** The sum reads every blob's record. It leaves the start alone, and runs for 0.1% of the time at most. */
const firstSumAfterMs = 15_000;
const sumEveryMsMin = 60_000;
const pauseTimes = 1_000;
/** The sum may have been slow only because the store was. */
const sumEveryMsMax = 2 * 3_600_000;

export function createRegistrySeries(
  env: Env,
  { store, totals }: { readonly store: Store; readonly totals: RequestTotals },
): RegistrySeries {
  const { clock, log } = env;
  const total = (name: keyof RequestCounts) => () => totals.counts[name];
  let spaceBytes: number | null = null;
  return {
    series: [
      { name: "requests", unit: "per-second", kind: "counter", read: total("requests") },
      { name: "errors", unit: "per-second", kind: "counter", read: total("serverErrors") },
      {
        name: "latency",
        unit: "seconds",
        kind: "mean",
        read: total("timedSeconds"),
        count: total("timedRequests"),
      },
      { name: "sent", unit: "bytes-per-second", kind: "counter", read: total("sentBytes") },
      { name: "received", unit: "bytes-per-second", kind: "counter", read: total("receivedBytes") },
      { name: "space", unit: "bytes", kind: "gauge", read: () => spaceBytes },
    ],
    async run(signal) {
      for (let waitMs = firstSumAfterMs; await sleepUnlessAborted(clock, waitMs, signal);) {
        const startedMs = clock.monotonic();
        spaceBytes = await sumBlobBytes(env, store, signal).catch((error: unknown) => {
          log.debug("cannot measure the space for the history", { error: errorMessage(error) });
          return null;
        });
        const pauseMs = spaceBytes === null ? 0 : (clock.monotonic() - startedMs) * pauseTimes;
        waitMs = Math.min(Math.max(sumEveryMsMin, pauseMs), sumEveryMsMax);
      }
    },
  };
}

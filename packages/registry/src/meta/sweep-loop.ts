// Repeats a sweep of the metadata store. After a failure of the store, the next sweep catches up.

import { type Env, errorMessage } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import { isStoreFailure } from "./outcome.ts";

interface Sweep {
  /** What it deletes, for the log. */
  readonly of: string;
  /** By default, a day. */
  readonly intervalMs?: number;
  sweep(signal: AbortSignal): Promise<void>;
}

const delayMs = 10 * 60_000;
const dayMs = 24 * 3_600_000;

export function createSweepLoop(env: Env, { of, intervalMs = dayMs, sweep }: Sweep) {
  return {
    run(signal: AbortSignal): Promise<void> {
      const run = () =>
        sweep(signal).catch((error: unknown) => {
          if (signal.aborted) return;
          if (!isStoreFailure(error)) throw error;
          env.log.warn(`cannot delete ${of}`, { error: errorMessage(error) });
        });
      return runPeriodically(env.clock, { delayMs, intervalMs, run }, signal);
    },
  };
}

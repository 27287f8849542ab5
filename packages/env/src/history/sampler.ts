// Reads the series of a history at the end of each step of the wall clock.

import { sleepUnlessAborted } from "../async/periodic.ts";
import type { Clock } from "../env.ts";
import { type Cell, type Sample, type SeriesName, sampleMs } from "./points.core.ts";

/** `read` must be cheap and must not throw. It returns null if the value is unknown, which is a gap. */
export type Series = SeriesName & { read(): number | null } & (
    | {
        /** A counter's total is shown as a rate. A step in which it falls is a gap. */
        readonly kind: "counter" | "gauge";
      }
    | {
        /** The increase of `read` divided by that of `count`, such as the seconds of a request. */
        readonly kind: "mean";
        count(): number | null;
      }
  );

/** A shorter step would turn a few events into a high rate. */
const sleepMsMin = 1_000;

/** Calls `take` with each sample, until the signal is aborted. */
export async function runSampler(
  clock: Clock,
  series: readonly Series[],
  take: (sample: Sample) => void,
  signal: AbortSignal,
): Promise<void> {
  const readTotals = (each: Series): Cell | null => {
    const sum = each.read() ?? Number.NaN;
    const weight = each.kind === "mean" ? (each.count() ?? Number.NaN) : clock.monotonic() / 1000;
    return Number.isFinite(sum + weight) ? [sum, weight] : null;
  };
  const untilNextStepMs = () => {
    const leftMs = sampleMs - (clock.now() % sampleMs);
    return leftMs < sleepMsMin ? leftMs + sampleMs : leftMs;
  };
  let before = series.map(readTotals);
  while (await sleepUnlessAborted(clock, untilNextStepMs(), signal)) {
    const after = series.map(readTotals);
    const cells: Record<string, Cell> = {};
    for (const [at, { name, kind }] of series.entries()) {
      const [old, now] = [before[at], after[at]];
      if (now && kind === "gauge") cells[name] = [now[0], 1];
      else if (now && old && now[0] >= old[0] && now[1] > old[1]) {
        cells[name] = [now[0] - old[0], now[1] - old[1]];
      }
    }
    before = after;
    // The timer may fire a little early or late.
    take({ timeMs: (Math.round(clock.now() / sampleMs) - 1) * sampleMs, cells });
  }
}

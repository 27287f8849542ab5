// The history of one process. It is kept in memory, and saved whole from time to time.

import { runPeriodically } from "../async/periodic.ts";
import type { Env } from "../env.ts";
import { errorMessage } from "../errors.ts";
import { addSample, type HistoryView, type Sample, type Span, viewOf } from "./points.core.ts";
import { Rings } from "./rings.ts";
import { runSampler, type Series } from "./sampler.ts";

export interface HistoryDeps {
  readonly series: readonly Series[];
  /** Returns null if nothing has been saved. If it rejects, it is called again before the next save. */
  load(): Promise<Uint8Array | null>;
  /** The bytes are about 4 KB, and 8 KB more for each series. */
  save(bytes: Uint8Array): Promise<void>;
}

export interface History {
  /** Records until the signal is aborted, and then saves. Errors of `load` and `save` are only logged. */
  run(signal: AbortSignal): Promise<void>;
  read(span: Span): HistoryView;
}

/** A crash loses at most this much. */
export const saveEveryMs = 120_000;

export function createHistory({ clock, log }: Env, deps: HistoryDeps): History {
  const rings = new Rings(deps.series.map(({ name }) => name));
  let isLoaded = false;
  let isChanged = false;
  let hasWarned = false;

  function take(sample: Sample): void {
    if (Object.keys(sample.cells).length === 0) return;
    addSample(rings, sample);
    isChanged = true;
  }

  async function load(): Promise<void> {
    const bytes = await deps.load();
    isLoaded = true;
    if (bytes === null) return;
    const earlier = Rings.decode(bytes);
    if (earlier !== null) rings.addEarlier(earlier);
    else log.warn("the saved history is damaged or from a newer version; the charts start empty");
  }

  /** Saves only after a load has succeeded, so that one read error does not erase the month. */
  async function synchronize(): Promise<void> {
    try {
      if (!isLoaded) await load();
      if (isChanged) {
        isChanged = false;
        await deps.save(rings.encode());
      }
      hasWarned = false;
    } catch (error) {
      isChanged ||= isLoaded;
      const fields = { error: errorMessage(error) };
      if (!hasWarned)
        log.warn("cannot save the history; a restart will lose recent points", fields);
      hasWarned = true;
    }
  }

  return {
    async run(signal) {
      await Promise.all([
        runSampler(clock, deps.series, take, signal),
        runPeriodically(clock, { intervalMs: saveEveryMs, run: synchronize }, signal),
      ]);
      if (isChanged) await synchronize();
    },
    read: (span) => viewOf(rings, deps.series, { span, endMs: clock.now() }),
  };
}

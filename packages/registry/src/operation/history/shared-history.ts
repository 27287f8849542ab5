// The history of registries that share a store. Each adds its samples to one table, so every one of
// them shows the same charts, and none needs a lasting disk.

import { type Env, errorMessage } from "@sampan/env";
import { runPeriodically, waitAtMost } from "@sampan/env/async";
import {
  type HistoryView,
  runSampler,
  type Sample,
  type Series,
  type Span,
  sampleMs,
  viewOf,
} from "@sampan/env/history";
import type { Store } from "@sampan/kv/txn";
import { withSnapshot } from "../../base/index.ts";
import { addSamples, readPoints, type SharedPart } from "./points.store.ts";

export interface SharedHistoryDeps {
  /** It must not be the store that lost-commits/ watches: a lost point is no reason for a new epoch. */
  readonly store: Store;
  readonly part: SharedPart;
  readonly series: readonly Series[];
}

export interface SharedHistory {
  /** Records until the signal is aborted. Errors of the store are only logged. */
  run(signal: AbortSignal): Promise<void>;
  read(span: Span): Promise<HistoryView>;
}

const writeEveryMs = 60_000;
/** Later points lack the samples of some registries, and would look like a drop. */
const completeAfterMs = writeEveryMs + sampleMs;
/** While the store is down, the oldest samples beyond these 50 minutes are dropped. */
const pendingMax = 300;
/** A store that hangs must not delay the shutdown for longer. */
const lastWriteMsMax = 1_000;

export function createSharedHistory(
  env: Env,
  { store, part, series }: SharedHistoryDeps,
): SharedHistory {
  const { clock, log } = env;
  const counters = series.filter(({ kind }) => kind === "counter").map(({ name }) => name);
  let pending: Sample[] = [];
  const take = (sample: Sample): void => {
    if (sample.timeMs > 0) pending = [...pending, sample].slice(-pendingMax);
  };

  /** A commit with an unknown outcome is not repeated, because its samples would count twice. */
  async function write(): Promise<void> {
    const samples = pending;
    if (samples.length === 0) return;
    pending = [];
    try {
      const outcome = await store.transact((transaction) =>
        addSamples(transaction, part, samples, counters),
      );
      if (outcome.type !== "contended") return;
    } catch (error) {
      // The store's own checks report the cause.
      log.debug("cannot save the history", { error: errorMessage(error) });
    }
    pending = [...samples, ...pending].slice(-pendingMax);
  }

  return {
    async run(signal) {
      const writing = runPeriodically(clock, { intervalMs: writeEveryMs, run: write }, signal);
      await runSampler(clock, series, take, signal);
      await waitAtMost(env, lastWriteMsMax, writing.then(write));
    },
    async read(span) {
      const points = await withSnapshot(store, (reader) => readPoints(reader, part, span));
      return viewOf(points, series, { span, endMs: clock.now() - completeAfterMs });
    },
  };
}

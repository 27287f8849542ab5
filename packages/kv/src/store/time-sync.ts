// Reports the store's wall clock to PD, and keeps the store's time in step with the cluster's.

import { type Clock, IoError } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { TimeReport } from "../core/index.ts";
import type { Engine } from "../engine/engine.ts";
import { ClusterTime } from "../timestamps/cluster-time.ts";
import type { PlacementDriver } from "./placement.ts";
import { shareRefresh } from "./shared-refresh.ts";
import { clockHistoryKey, type StoreRecord } from "./store-records.ts";

const intervalMs = 3_000;

export interface TimeSync {
  readonly time: ClusterTime;
  /** Asks PD if the store needs the agreed time and lacks it. Fails with an `IoError`. */
  ensure(): Promise<void>;
  /**
   * Returns the time up to which expired values may be deleted: both the store and PD have reached it.
   * For its first day, a store also shares the doubts of the others. After that it relies on its own,
   * so that one host with a wrong clock cannot stop the deletions of all.
   */
  deletableMs(): number;
  run(signal: AbortSignal): Promise<void>;
}

export async function openTimeSync(
  clock: Clock,
  {
    engine,
    placement,
  }: { readonly engine: Engine; readonly placement: Pick<PlacementDriver, "exchangeTime"> },
  { apiVersion, id }: Pick<StoreRecord, "apiVersion" | "id">,
): Promise<TimeSync> {
  const time = await ClusterTime.open(clock, engine, clockHistoryKey);
  const hasTtl = apiVersion !== "v1";
  let last: TimeReport | undefined;
  const vote = () => ({ wallMs: clock.now(), earliestMs: time.earliestMs() });
  const refresh = shareRefresh(async () => {
    const askedMs = clock.monotonic();
    last = await placement.exchangeTime?.(id, vote);
    // A slow response may be out of date.
    const isUsable = clock.monotonic() - askedMs < intervalMs || time.agreedMs() === null;
    if (last?.isAgreed && isUsable) time.agree(last.nowMs);
  });
  const run = () =>
    refresh().catch((error: unknown) => {
      if (!(error instanceof IoError)) throw error;
    });
  await refresh();
  return {
    time,
    async ensure() {
      if (hasTtl && time.agreedMs() === null) await refresh();
    },
    deletableMs() {
      const reportedMs = time.mayHaveMissedLeap() ? last?.earliestMs : last?.nowMs;
      return Math.min(time.earliestMs(), reportedMs ?? Number.POSITIVE_INFINITY);
    },
    async run(signal) {
      const syncing = runPeriodically(clock, { intervalMs, run }, signal);
      await Promise.all([syncing, hasTtl ? time.run(signal) : null]);
    },
  };
}

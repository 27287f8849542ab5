// Gauges for the metadata store, the disk and the version, updated on each scrape.

import type { Metrics } from "@sampan/env";
import type { Records } from "../storage/records.ts";
import { createDiskGauges } from "./disk-gauges.ts";

export interface StateGauges {
  refresh(): Promise<void>;
}

export interface StateGaugesOptions {
  readonly version: string;
  readonly local: Records;
}

export function createStateGauges(metrics: Metrics, options: StateGaugesOptions): StateGauges {
  const { directory, store } = options.local;
  const gauge = (name: string, help: string) => metrics.gauge(name, { help });
  const open = gauge("sampan_store_transactions_open", "Number of open transactions.");
  const snapshots = gauge("sampan_store_snapshots_open", "Number of open snapshots.");
  const pending = gauge("sampan_store_commits_pending", "Number of commits waiting for the disk.");
  const failed = gauge("sampan_store_failed", "1 if a disk write failed and writes are rejected.");
  const disk = createDiskGauges(metrics, directory.path);
  metrics
    .gauge("sampan_info", { help: "Always 1; the label is the version.", labels: ["version"] })
    .set(1, { version: options.version });

  return {
    async refresh() {
      const stats = store.stats();
      open.set(stats.transactionsOpen);
      snapshots.set(stats.snapshotsOpen);
      pending.set(stats.commitsPending);
      failed.set(stats.hasFailed ? 1 : 0);
      await disk.refresh();
    },
  };
}

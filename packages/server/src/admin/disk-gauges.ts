// Gauges for the filesystem of the data directory.

import { statfs } from "node:fs/promises";
import type { Metrics } from "@sampan/env";

export function createDiskGauges(metrics: Metrics, path: string): { refresh(): Promise<void> } {
  const free = metrics.gauge("sampan_data_free_bytes", {
    help: "Available space on the data directory's filesystem.",
  });
  const total = metrics.gauge("sampan_data_size_bytes", {
    help: "Size of the data directory's filesystem.",
  });
  return {
    async refresh() {
      const disk = await statfs(path);
      free.set(disk.bavail * disk.bsize);
      total.set(disk.blocks * disk.bsize);
    },
  };
}

// The metric with which stores and placement driver (PD) members report a slow disk.

import type { Env } from "@sampan/env";

/** Returns a function that updates the metric. */
export function createSlowScoreGauge({ metrics }: Env): (score: number) => void {
  const gauge = metrics.gauge("sampan_kv_slow_score", {
    help: "How slow the disk of a store or PD member is, from 1 to 100. From 80 on, it gets no leaders.",
  });
  return (score) => gauge.set(score);
}

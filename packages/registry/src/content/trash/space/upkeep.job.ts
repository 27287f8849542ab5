// The background loops that bound the recycle bin in space, and report its size.

import type { Env } from "@sampan/env";
import { loop } from "../../../base/index.ts";
import type { DiskGuard } from "./disk-guard.ts";
import type { ReadUsage } from "./usage-cache.ts";

const reserveEveryMs = 1_000;
const measureEveryMs = 30_000;
const pauseMsMax = 60_000;

const timing = { delayMs: reserveEveryMs, retry: measureEveryMs };

/** Aborts `stop` when the loop is stopped, which ends the work that requests share with its rounds. */
const linkTo = (stop: AbortController) => (signal: AbortSignal) =>
  void signal.addEventListener("abort", () => stop.abort());

export const reserveLoop = (guard: DiskGuard, stop: AbortController) =>
  loop({
    name: "check of the disk space",
    effects: "mixed",
    everyMs: reserveEveryMs,
    ...timing,
    start: linkTo(stop),
    run: async () => ((await guard.keepReserve()) ? {} : { waitMs: pauseMsMax }),
  });

export function metricsLoop(env: Env, readUsage: ReadUsage, stop: AbortController) {
  const entries = env.metrics.gauge("sampan_trash_entries", {
    help: "Entries in the recycle bins of all projects.",
  });
  const bytes = env.metrics.gauge("sampan_trash_bytes", {
    help: "Size of the content in the recycle bins. A shared layer counts once.",
  });
  const reclaimable = env.metrics.gauge("sampan_trash_reclaimable_bytes", {
    help: "Bytes that purging all recycle bins would free.",
  });
  return loop({
    name: "measurement of the recycle bin",
    effects: "none",
    everyMs: measureEveryMs,
    ...timing,
    start: linkTo(stop),
    async run() {
      const usage = await readUsage(null);
      if (!usage.isComplete) return;
      entries.set(usage.entries);
      bytes.set(usage.bytes);
      reclaimable.set(usage.reclaimableBytes);
    },
  });
}

// The background loops that bound the recycle bin in time and in space, and report its size.

import { type Env, errorMessage } from "@sampan/env";
import { onTicks, sleepUnlessAborted } from "@sampan/env/async";
import type { Store } from "@sampan/kv/txn";
import { isStoreFailure } from "../../../meta/outcome.ts";
import type { DiskGuard } from "./disk-guard.ts";
import { expireTrash } from "./expiry.ts";
import type { ReadUsage } from "./usage-cache.ts";

const reserveEveryMs = 1_000;
const expireEveryMs = 5_000;
const measureEveryMs = 30_000;
/** A long round is followed by a longer pause, up to `pauseMsMax`. */
const pauseTimes = 20;
const pauseMsMax = 60_000;

/** `round` returns the time until the next one. */
function loop(env: Env, name: string, round: (signal: AbortSignal) => Promise<number>) {
  return {
    async run(signal: AbortSignal): Promise<void> {
      for (
        let waitMs = reserveEveryMs;
        await sleepUnlessAborted(onTicks(env.clock), waitMs, signal);
      ) {
        waitMs = await round(signal).catch((error: unknown) => {
          if (!isStoreFailure(error)) throw error;
          env.log.warn(`cannot ${name}; retrying later`, { error: errorMessage(error) });
          return measureEveryMs;
        });
      }
    },
  };
}

export const reserveLoop = (env: Env, guard: DiskGuard) =>
  loop(env, "check the disk space", async () =>
    (await guard.keepReserve()) ? reserveEveryMs : pauseMsMax,
  );

export const expiryLoop = (env: Env, store: Store, graceMs: number) =>
  loop(env, "expire entries of the recycle bin", async (signal) => {
    const startMs = env.clock.monotonic();
    const entries = await expireTrash(env, store, { graceMs, signal });
    if (entries > 0) env.log.info("entries of the recycle bin expired", { entries });
    return Math.min(expireEveryMs + (env.clock.monotonic() - startMs) * pauseTimes, pauseMsMax);
  });

export function metricsLoop(env: Env, readUsage: ReadUsage) {
  const entries = env.metrics.gauge("sampan_trash_entries", {
    help: "Entries in the recycle bins of all projects.",
  });
  const bytes = env.metrics.gauge("sampan_trash_bytes", {
    help: "Size of the content in the recycle bins. A shared layer counts once.",
  });
  const reclaimable = env.metrics.gauge("sampan_trash_reclaimable_bytes", {
    help: "Bytes that purging all recycle bins would free.",
  });
  return loop(env, "measure the recycle bin", async () => {
    const usage = await readUsage(null);
    if (usage.isComplete) {
      entries.set(usage.entries);
      bytes.set(usage.bytes);
      reclaimable.set(usage.reclaimableBytes);
    }
    return measureEveryMs;
  });
}

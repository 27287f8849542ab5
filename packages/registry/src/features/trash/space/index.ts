// The space that the recycle bin takes: its size, the expiry of entries, and eviction from a full disk.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../../blobs/blobs.ts";
import type { Feature } from "../../../management/feature.ts";
import { withDeps } from "../../../management/route.ts";
import { createDiskGuard } from "./disk-guard.ts";
import type { SpaceDeps } from "./eviction.ts";
import { statusRoutes } from "./status.api.ts";
import { expiryLoop, metricsLoop, reserveLoop } from "./upkeep.job.ts";
import { createUsageCache } from "./usage-cache.ts";

export function createTrashSpaceFeature(
  env: Env,
  { store }: { readonly store: Store },
  { graceMs }: { readonly graceMs: number },
): Feature {
  const { stopped, watch } = createStop();
  const readUsage = createUsageCache(env, store, stopped);
  return {
    routes: withDeps(readUsage, statusRoutes),
    loops: [watch, expiryLoop(env, store, graceMs), metricsLoop(env, readUsage)],
  };
}

/** Everything that stores blobs must use the returned `blobs`. */
export function createDiskGuardFeature(env: Env, deps: SpaceDeps): Feature & { blobs: BlobStore } {
  const { stopped, watch } = createStop();
  const guard = createDiskGuard(env, deps, stopped);
  return { blobs: guard.blobs, routes: [], loops: [watch, reserveLoop(env, guard)] };
}

/** Work that requests and loops share ends with the loops. */
function createStop() {
  const stop = new AbortController();
  const run = async (signal: AbortSignal) => signal.addEventListener("abort", () => stop.abort());
  return { stopped: stop.signal, watch: { run } };
}

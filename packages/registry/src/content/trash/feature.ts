// The recycle bin.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import type { BlobStore } from "../../base/index.ts";
import { entryRoutes } from "./entries/entries.api.ts";
import { createDiskGuard } from "./space/disk-guard.ts";
import type { SpaceDeps } from "./space/eviction.ts";
import { trashUnprotected } from "./space/min-age.health.ts";
import { uploadRefused } from "./space/refusals.health.ts";
import { statusRoutes } from "./space/status.api.ts";
import { metricsLoop, reserveLoop } from "./space/upkeep.job.ts";
import { createUsageCache } from "./space/usage-cache.ts";

/** The bin's entries and its size. Restores are in the projects area. */
export function createTrashFeature(env: Env, { store }: { readonly store: Store }): Feature {
  const stop = new AbortController();
  const readUsage = createUsageCache(env, store, stop.signal);
  return {
    routes: [...entryRoutes, ...withDeps(readUsage, statusRoutes)],
    loops: [metricsLoop(env, readUsage, stop)],
  };
}

/** Everything that stores blobs must use the returned `blobs`. */
export function createDiskGuardFeature(env: Env, deps: SpaceDeps): Feature & { blobs: BlobStore } {
  const stop = new AbortController();
  const guard = createDiskGuard(env, deps, stop.signal);
  return {
    blobs: guard.blobs,
    routes: [],
    loops: [reserveLoop(guard, stop)],
    healthChecks: [
      ...bindChecks(deps, [trashUnprotected]),
      ...bindChecks({ env, guard }, [uploadRefused]),
    ],
  };
}

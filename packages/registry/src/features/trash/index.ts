// The recycle bin.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import type { JobKind } from "../../jobs/job-kind.ts";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createArtifactContent } from "../artifacts/artifact-content.ts";
import { entryRoutes } from "./entries/entries.api.ts";
import { type RestoreParameters, restoreJob } from "./plans/queue.ts";
import { restoreJobRoutes } from "./plans/restores.api.ts";
import { deletedProjectRoutes } from "./projects/projects.api.ts";
import type { Restorer } from "./restore/restoration.store.ts";
import { restoreRoutes } from "./restore/restore.api.ts";
import { createDiskGuard } from "./space/disk-guard.ts";
import type { SpaceDeps } from "./space/eviction.ts";
import { trashUnprotected } from "./space/min-age.health.ts";
import { uploadRefused } from "./space/refusals.health.ts";
import { statusRoutes } from "./space/status.api.ts";
import { expiryLoop, metricsLoop, reserveLoop } from "./space/upkeep.job.ts";
import { createUsageCache } from "./space/usage-cache.ts";

export function createTrashFeature(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
): Feature {
  const restoring = { store: deps.store, artifactContent: createArtifactContent(env, deps) };
  return {
    routes: [
      ...entryRoutes,
      ...withDeps(restoring, restoreRoutes),
      ...restoreJobRoutes,
      ...deletedProjectRoutes,
    ],
    jobKinds: [createRestoreJob(restoring)],
  };
}

function createRestoreJob(deps: Pick<Restorer, "store" | "artifactContent">): JobKind {
  return {
    name: restoreJob,
    // Two restores of one project would take each other's entries.
    runsMax: 1,
    effects: ["overwrites"],
    triesMax: 5,
    kept: 20,
    async run(context, parameters, signal) {
      const { runRestore } = await import("./plans/restore.job.ts");
      await runRestore({ ...context, ...deps, ...(parameters as RestoreParameters), signal });
    },
  };
}

/** The bin's size and the expiry of its entries. */
export function createTrashSpaceFeature(
  env: Env,
  { store }: { readonly store: Store },
  { graceMs }: { readonly graceMs: number },
): Feature {
  const stop = new AbortController();
  const readUsage = createUsageCache(env, store, stop.signal);
  return {
    routes: withDeps(readUsage, statusRoutes),
    loops: [expiryLoop(env, store, graceMs), metricsLoop(env, readUsage, stop)],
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

// Restores from the recycle bin, rolls tags back, and expires what can no longer be restored.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { type Feature, withDeps } from "../../access/index.ts";
import type { BlobStore, JobKind } from "../../base/index.ts";
import { createArtifactContent } from "../../content/index.ts";
import { expiryLoop } from "./expiry.job.ts";
import { type RestoreParameters, restoreJob } from "./plans/queue.ts";
import { restoreJobRoutes } from "./plans/restores.api.ts";
import { deletedProjectRoutes } from "./projects/projects.api.ts";
import type { Restorer } from "./restore/restoration.store.ts";
import { restoreRoutes } from "./restore/restore.api.ts";
import { rollbackRoute } from "./rollback.api.ts";

export function createUndoFeature(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
  { graceMs }: { readonly graceMs: number },
): Feature {
  const restoring = { store: deps.store, artifactContent: createArtifactContent(env, deps) };
  return {
    routes: [
      ...withDeps(restoring, restoreRoutes),
      ...restoreJobRoutes,
      ...deletedProjectRoutes,
      ...withDeps(restoring.artifactContent, [rollbackRoute]),
    ],
    jobKinds: [createRestoreJob(restoring)],
    loops: [expiryLoop(env, deps.store, graceMs)],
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

// Restores from the recycle bin, rolls tags back, and expires what can no longer be restored.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import type { JobKind } from "../../jobs/job-kind.ts";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createArtifactContent } from "../artifacts/artifact-content.ts";
import { rollbackRoute } from "../tag-history/rollback.api.ts";
import { type RestoreParameters, restoreJob } from "./plans/queue.ts";
import { restoreJobRoutes } from "./plans/restores.api.ts";
import { deletedProjectRoutes } from "./projects/projects.api.ts";
import type { Restorer } from "./restore/restoration.store.ts";
import { restoreRoutes } from "./restore/restore.api.ts";
import { expiryLoop } from "./space/expiry.job.ts";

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

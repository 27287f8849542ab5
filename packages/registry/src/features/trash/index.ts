// The recycle bin.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../../blobs/blobs.ts";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createArtifactContent } from "../artifacts/artifact-content.store.ts";
import { entryRoutes } from "./entries/entries.api.ts";
import { createRestoreJob } from "./plans/queue.ts";
import { restoreJobRoutes } from "./plans/restores.api.ts";
import { deletedProjectRoutes } from "./projects/projects.api.ts";
import { restoreRoutes } from "./restore/restore.api.ts";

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

// Projects, their metadata and their summaries.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { dailySweep, loop } from "../../base/index.ts";
import { allowlistChangeRoutes } from "../settings/allowlist-changes.api.ts";
import { rulesRoutes } from "../settings/following.api.ts";
import { metadataRoutes } from "../settings/metadatas.api.ts";
import { sweepRepositories } from "./condemned-repositories.store.ts";
import { createProjectDeletionLoop } from "./project-deletions.job.ts";
import { projectSummaryRoutes } from "./project-summary.api.ts";
import { projectRoutes } from "./projects.api.ts";

export function createProjectsFeature(env: Env, { store }: { readonly store: Store }): Feature {
  return {
    routes: [
      ...projectRoutes,
      ...projectSummaryRoutes,
      ...metadataRoutes,
      ...allowlistChangeRoutes,
      ...rulesRoutes,
    ],
    loops: [
      createProjectDeletionLoop(env, store),
      loop({
        name: "cleanup of deleted repositories",
        effects: ["deletes-by-rule"],
        ...dailySweep,
        run: (signal) => sweepRepositories(store, signal),
      }),
    ],
  };
}

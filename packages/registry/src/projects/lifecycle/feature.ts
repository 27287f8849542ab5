// Projects, their metadata and their summaries.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { dailySweep, loop } from "../../meta/loop.ts";
import { rulesRoutes } from "../replication/rules/rules.api.ts";
import { allowlistChangeRoutes } from "../vulnerability-policy/allowlist-changes.api.ts";
import { sweepRepositories } from "./condemned-repositories.store.ts";
import { metadataRoutes } from "./metadatas.api.ts";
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

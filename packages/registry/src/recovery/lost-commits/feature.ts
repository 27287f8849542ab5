// Lost commits: noticing them, keeping their blobs, and the administrator's decision.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import { type Feature, withDeps } from "../../access/index.ts";
import type { Stores } from "./evidence.ts";
import { lostCommitsRoutes } from "./lost-commits.api.ts";
import { lostCommits } from "./lost-commits.health.ts";

export function createLostCommitsFeature(env: Env, { store, blobs }: Stores): Feature {
  return {
    routes: withDeps({ env, store, blobs }, lostCommitsRoutes),
    healthChecks: bindChecks({ store }, [lostCommits]),
  };
}

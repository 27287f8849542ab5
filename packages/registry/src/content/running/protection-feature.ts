// What keeps the protection of running images current, and what warns of a manual deletion.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { inUseRoutes } from "./in-use.api.ts";
import { createHeartbeat } from "./listening.job.ts";
import { silenceRoutes } from "./silence.api.ts";
import { silenceChecks } from "./silence.health.ts";
import { silenceLoop } from "./silence.job.ts";

export function createProtectionFeature(env: Env, { store }: { readonly store: Store }): Feature {
  return {
    routes: [...inUseRoutes, ...silenceRoutes],
    loops: [createHeartbeat(env, store), silenceLoop(env, store)],
    healthChecks: bindChecks({ env, store }, silenceChecks),
  };
}

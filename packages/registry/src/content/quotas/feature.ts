// Storage quotas of projects, and the counting of their usage.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { quotaRoutes } from "./quotas.api.ts";
import { createUsageCounter } from "./usage.job.ts";

export function createQuotasFeature(env: Env, deps: { readonly store: Store }): Feature {
  return { routes: quotaRoutes, loops: [createUsageCounter(env, deps)] };
}

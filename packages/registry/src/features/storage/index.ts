// The integrity check of stored content, and the status of garbage collection.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createStoreCheck, type StoreCheckDeps, type StoreCheckOptions } from "./check.ts";
import { contentDamaged } from "./damage.health.ts";
import { storageRoutes } from "./storage.api.ts";

export function createStorageFeature(
  env: Env,
  deps: StoreCheckDeps,
  options: StoreCheckOptions & { readonly graceMs: number },
): Feature {
  const check = createStoreCheck(env, deps, options);
  return {
    routes: withDeps({ check, graceMs: options.graceMs }, storageRoutes),
    healthChecks: bindChecks({ ...deps, env }, [contentDamaged]),
  };
}

// The integrity check of stored content, and the status of garbage collection.

import type { Env } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { bindChecks } from "@sampan/env/health";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { createStoreCheck, type StoreCheckDeps, type StoreCheckOptions } from "./check.ts";
import { blobStoreEmpty, contentDamaged } from "./damage.health.ts";
import { storageRoutes } from "./storage.api.ts";
import type { Fault } from "./verification.ts";

export function createStorageFeature(
  env: Env,
  deps: StoreCheckDeps,
  options: StoreCheckOptions & { readonly graceMs: number },
): Feature {
  const check = createStoreCheck(env, deps, options);
  const verifying = new SingleFlight<string, Fault | null>();
  return {
    routes: withDeps({ check, graceMs: options.graceMs }, storageRoutes),
    healthChecks: bindChecks({ ...deps, env, verifying }, [contentDamaged, blobStoreEmpty]),
  };
}

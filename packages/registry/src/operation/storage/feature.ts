// The integrity check of stored content, and the status of garbage collection.

import type { Env } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { bindChecks } from "@sampan/env/health";
import { type Feature, withDeps } from "../../access/index.ts";
import type { Fault } from "../../content/index.ts";
import { repairRoutes } from "../damaged-records/repair.api.ts";
import { createStoreCheck, type StoreCheckDeps, type StoreCheckOptions } from "./check.ts";
import { blobStoreEmpty, contentDamaged, contentUnreadable } from "./damage.health.ts";
import type { RepairDeps } from "./repair/attempt.ts";
import { createRepair } from "./repair/repair.job.ts";
import type { ScrubDeps } from "./scrub/pass.ts";
import { scrubRoutes } from "./scrub/scrub.api.ts";
import { scrubOverdue } from "./scrub/scrub.health.ts";
import { createScrub } from "./scrub/scrub.job.ts";
import { storageRoutes } from "./storage.api.ts";

export function createStorageFeature(
  env: Env,
  deps: StoreCheckDeps,
  options: StoreCheckOptions & { readonly graceMs: number },
): Feature {
  const check = createStoreCheck(env, deps, options);
  const verifying = new SingleFlight<string, Fault | null>();
  return {
    routes: [...withDeps({ check, graceMs: options.graceMs }, storageRoutes), ...repairRoutes],
    healthChecks: bindChecks({ ...deps, env, verifying }, [
      contentDamaged,
      contentUnreadable,
      blobStoreEmpty,
    ]),
  };
}

/** Verifies content in the background, and repairs it from the sources of the other features. */
export function createScrubFeature(deps: ScrubDeps & RepairDeps): Feature {
  return {
    routes: withDeps(deps, scrubRoutes),
    healthChecks: bindChecks(deps, [scrubOverdue]),
    loops: [createScrub(deps), createRepair(deps)],
  };
}

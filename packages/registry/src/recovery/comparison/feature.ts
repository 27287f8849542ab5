// After a new epoch, the registry replays the journal, and ends a loss that it shows to be harmless.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Feature } from "../../access/index.ts";
import { epochsOf } from "../../base/index.ts";
import { comparisonRoutes } from "./comparison.api.ts";
import { unlistedPurges } from "./comparison.health.ts";
import { createComparison } from "./comparison.job.ts";
import type { ComparisonDeps } from "./lost-rows.ts";
import { beginComparison } from "./progress.store.ts";

export { createPurgeGate } from "./gate.ts";

export function createComparisonFeature(env: Env, deps: ComparisonDeps): Feature {
  epochsOf(deps.store).onBegin(beginComparison);
  return {
    routes: comparisonRoutes,
    loops: [createComparison(env, deps)],
    healthChecks: bindChecks(deps, [unlistedPurges]),
  };
}

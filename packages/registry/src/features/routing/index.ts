// Mirrors and virtual projects: names that stand for the repositories of other projects.

import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../management/feature.ts";
import { overrideRoutes } from "./overrides.api.ts";
import { releaseRoute } from "./release.api.ts";
import { reservedHostRoutes } from "./reserved-hosts.api.ts";
import { mirrorAnswersAnyHost, mirrorSharesName } from "./routing.health.ts";

export { createNameRouting } from "./resolver.api.ts";

export function createRoutingFeature({ store }: { readonly store: Store }): Feature {
  return {
    routes: [releaseRoute, ...overrideRoutes, ...reservedHostRoutes],
    healthChecks: bindChecks(store, [mirrorAnswersAnyHost, mirrorSharesName]),
  };
}

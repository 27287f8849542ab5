// Mirrors and virtual projects: names that stand for the repositories of other projects.

import type { Feature } from "../../management/feature.ts";
import { overrideRoutes } from "./overrides.api.ts";
import { releaseRoute } from "./release.api.ts";

export { createNameRouting } from "./resolver.api.ts";

export function createRoutingFeature(): Feature {
  return { routes: [releaseRoute, ...overrideRoutes] };
}

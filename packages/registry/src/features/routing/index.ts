// Mirrors and virtual projects: names that stand for the repositories of other projects.

import type { Feature } from "../../management/feature.ts";
import { releaseRoute } from "./release.api.ts";

export { createResolveName } from "./resolver.api.ts";

export function createRoutingFeature(): Feature {
  return { routes: [releaseRoute] };
}

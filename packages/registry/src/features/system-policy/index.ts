// The policies for all projects: defaults for new ones, and minimums that none can weaken.

import type { Feature } from "../../management/feature.ts";
import { systemPolicyRoutes } from "./policies.api.ts";

export function createSystemPolicyFeature(): Feature {
  return { routes: systemPolicyRoutes };
}

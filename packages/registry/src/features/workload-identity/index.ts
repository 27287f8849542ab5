// Workload identity: rules by which a CI job or a pod logs in as a robot with its own OIDC token.
// The login itself is in auth/workload-login.ts.

import type { Feature } from "../../management/feature.ts";
import { workloadRuleRoutes } from "./rules.api.ts";

export function createWorkloadIdentityFeature(): Feature {
  return { routes: workloadRuleRoutes };
}

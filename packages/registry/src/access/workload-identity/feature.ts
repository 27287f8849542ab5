// Workload identity: rules by which a CI job or a pod logs in as a robot with its own OIDC token.
// The login itself is in access/auth/robots/workload-login.ts.

import type { Env } from "@sampan/env";
import type { Feature } from "../api/feature.ts";
import type { RuleMatcher } from "../auth/robots/workload-login.ts";
import { workloadRuleRoutes } from "./rules.api.ts";

/** Loads the verifier when the first token is presented. */
export function createLazyRuleMatcher(env: Env): RuleMatcher {
  let matcher: Promise<RuleMatcher> | undefined;
  return async (token, rules) => {
    matcher ??= import("./rule-matcher.ts").then((module) => module.createRuleMatcher(env));
    return (await matcher)(token, rules);
  };
}

export function createWorkloadIdentityFeature(): Feature {
  return { routes: workloadRuleRoutes };
}

// All routes of replication.

import { type Route, withDeps } from "../../management/route.ts";
import { executionRoutes } from "./executions/executions.api.ts";
import { policyRoutes } from "./policies/policies.api.ts";
import type { Replication } from "./replication.ts";

export function replicationRoutes(replication: Replication): Route[] {
  return withDeps(replication, [...policyRoutes, ...executionRoutes]);
}

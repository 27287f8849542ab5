// All routes of replication.

import type { Store } from "@sampan/kv/txn";
import type { Route } from "../../access/index.ts";
import { executionRoutes } from "./executions/executions.api.ts";
import { policyRoutes } from "./policies/policies.api.ts";
import type { Replication } from "./replication.ts";

/** Each request uses its own store, which adds the client to the audit log. */
export function replicationRoutes(replicationOn: (store: Store) => Replication): Route[] {
  return [...policyRoutes, ...executionRoutes].map((route) => ({
    ...route,
    handle: (context, request) => route.handle(context, request, replicationOn(context.store)),
  }));
}

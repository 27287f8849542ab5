// User groups of the login provider, which can be members of projects.

import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../api/feature.ts";
import { groupRoutes } from "./groups.api.ts";
import { groupsOfOtherIssuer } from "./groups.health.ts";

export function createGroupsFeature({ store }: { readonly store: Store }): Feature {
  return { routes: groupRoutes, healthChecks: bindChecks(store, [groupsOfOtherIssuer]) };
}

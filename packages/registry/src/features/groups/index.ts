// User groups of the login provider, which can be members of projects.

import type { Feature } from "../../management/feature.ts";
import { groupRoutes } from "./groups.api.ts";

export function createGroupsFeature(): Feature {
  return { routes: groupRoutes };
}

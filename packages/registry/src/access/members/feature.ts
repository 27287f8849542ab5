// The members of projects and their roles.

import type { Feature } from "../api/feature.ts";
import { memberRoutes } from "./members.api.ts";

export function createMembersFeature(): Feature {
  return { routes: memberRoutes };
}

// The roles that an administrator defines for the members of any project.

import type { Feature } from "../api/feature.ts";
import { roleRoutes } from "./roles.api.ts";

export function createRolesFeature(): Feature {
  return { routes: roleRoutes };
}

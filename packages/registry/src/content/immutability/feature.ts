// Rules that protect tags from being moved or deleted.

import type { Feature } from "../../access/index.ts";
import { immutableRoutes } from "./immutable.api.ts";

export function createImmutabilityFeature(): Feature {
  return { routes: immutableRoutes };
}

// Copies of an installation: the verdict, and the administrator's decision.

import type { Feature } from "../../access/index.ts";
import { copiesRoutes } from "./copies.api.ts";

export { searchForOriginal } from "./search.ts";
export type { Arrival } from "./whereabouts.core.ts";

export function createCopiesFeature(): Feature {
  return { routes: copiesRoutes };
}

// Copies of an installation: finding the original, and the administrator's decision.

import type { Feature } from "../../management/feature.ts";
import { copiesRoutes } from "./copies.api.ts";

export { type CopyOptions, searchForOriginal } from "./search.ts";

export function createCopiesFeature(): Feature {
  return { routes: copiesRoutes };
}

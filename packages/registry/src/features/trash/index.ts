// The recycle bin.

import type { Feature } from "../../management/feature.ts";
import { entryRoutes } from "./entries/entries.api.ts";

export function createTrashFeature(): Feature {
  return { routes: entryRoutes };
}

// Lets imported objects keep the IDs that they have in another registry.

import type { Feature } from "../../management/feature.ts";
import { importedIdRoutes } from "./ids.api.ts";

export function createImportedIdsFeature(): Feature {
  return { routes: importedIdRoutes };
}

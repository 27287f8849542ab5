// The times, labels, descriptions and pull counts of content that is imported from another registry.

import type { Feature } from "../../management/feature.ts";
import { importedContentRoutes } from "./imported-content.api.ts";

export function createImportedContentFeature(): Feature {
  return { routes: importedContentRoutes };
}

// The report of which accounts can do what, for access reviews.

import type { Feature } from "../api/feature.ts";
import { reportRoutes } from "./report.api.ts";

export function createAccessReportFeature(): Feature {
  return { routes: reportRoutes };
}

// Scanner registrations, and scans by external scanners through Harbor's adapter protocol.

import type { Feature } from "../../management/feature.ts";
import { scannerRoutes } from "./scanners.api.ts";

export { createSelectScanner } from "./external-scanner.ts";

export function createScannersFeature(): Feature {
  return { routes: scannerRoutes };
}

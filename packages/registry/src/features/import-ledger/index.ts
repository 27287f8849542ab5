// Stores what `sampan import` has written, so that a later run can tell its own work from that of
// others. The registry does not interpret the entries.

import type { Feature } from "../../management/feature.ts";
import { ledgerRoutes } from "./ledger.api.ts";

export function createImportLedgerFeature(): Feature {
  return { routes: ledgerRoutes };
}

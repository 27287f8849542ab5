// Scanner registrations, and scans by external scanners through Harbor's adapter protocol.

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { scannerRoutes } from "./scanners.api.ts";
import { scannerUnreachable } from "./scanners.health.ts";

export { createSelectScanner } from "./external-scanner.ts";

export function createScannersFeature(env: Env, { store }: { readonly store: Store }): Feature {
  return { healthChecks: bindChecks({ env, store }, [scannerUnreachable]), routes: scannerRoutes };
}

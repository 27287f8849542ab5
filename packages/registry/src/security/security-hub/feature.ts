// The security hub: the summary and search across all scanned images, and the CSV export.

import type { Env } from "@sampan/env";
import { type Feature, withDeps } from "../../access/index.ts";
import { affectedRoutes } from "./affected.api.ts";
import { exportRoutes } from "./export.api.ts";
import { createExportCleanup, createExportJob } from "./export.job.ts";
import { packageRoutes } from "./packages.api.ts";
import { runningImageRoutes } from "./running.api.ts";
import { createScanSource, type ScanSource } from "./scanned-images.ts";
import { SearchLimit } from "./search-limit.api.ts";
import { securityHubRoutes } from "./security-hub.api.ts";
import { unscannedRoutes } from "./unscanned.api.ts";

export function createSecurityHubFeature(
  env: Env,
  deps: Pick<ScanSource, "store" | "reports">,
): Feature {
  const source = createScanSource(env.clock, deps);
  // Separate limits, so that the short requests of any user never wait for a long search.
  const searches = new SearchLimit(env);
  const lookups = new SearchLimit(env);
  return {
    routes: [
      ...withDeps({ source, limit: searches }, securityHubRoutes),
      ...withDeps({ source, limit: lookups }, [
        ...affectedRoutes,
        ...packageRoutes,
        ...runningImageRoutes,
        ...unscannedRoutes,
      ]),
      ...exportRoutes,
    ],
    jobKinds: [createExportJob(source)],
    loops: [createExportCleanup(env, source.store)],
    endStreams(): void {
      searches.close();
      lookups.close();
    },
  };
}

// eStargz copies of images, for lazy pulls (ADR 0047).

import type { Env } from "@sampan/env";
import { bindChecks } from "@sampan/env/health";
import { dailySweep, isReadOnly, loop } from "../../base/index.ts";
import { expireLeases } from "../blobs/layer-leases.ts";
import type { ContentFeature } from "../content-feature.ts";
import { createConversionJobs } from "./conversion.job.ts";
import { lazyPullRoutes } from "./lazy-pull.api.ts";
import { convertOnPush } from "./on-push.ts";
import { lazyTagOutdated, withOutdatedTagNotes } from "./outdated-tags.health.ts";
import { createTagCleanupJob } from "./outdated-tags.job.ts";
import { createReconversion, type ReconversionDeps } from "./reconversion.ts";
import type { ConversionDeps } from "./run.ts";

export type { ConversionDeps };

export function createLazyPullFeature(env: Env, deps: ReconversionDeps): ContentFeature {
  const run = async (signal: AbortSignal): Promise<void> => {
    if (!(await isReadOnly(deps.store))) await expireLeases(env.clock, deps.store, signal);
  };
  return {
    routes: lazyPullRoutes,
    jobKinds: [...createConversionJobs(env, deps), createTagCleanupJob(env, deps.store)],
    loops: [
      loop({ name: "cleanup of layer leases", effects: ["deletes-by-rule"], ...dailySweep, run }),
    ],
    repairSources: [createReconversion(deps)],
    consumers: [withOutdatedTagNotes(convertOnPush(env))],
    healthChecks: bindChecks({ clock: env.clock, store: deps.store }, [lazyTagOutdated]),
  };
}

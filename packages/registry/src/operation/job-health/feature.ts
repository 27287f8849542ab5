// The health checks of the jobs and event consumers of all other features.

import type { Env } from "@sampan/env";
import { bindChecks, type HealthCheck } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import type { Feature } from "../../access/index.ts";
import { createEventChecks, createStallWatch } from "../../base/index.ts";
import { jobHung, jobQueuePaused, jobQueueStuck } from "./queues.health.ts";
import { scheduleFailed } from "./schedules.health.ts";

export function createJobChecks(
  env: Env,
  store: Store,
  features: readonly Feature[],
): HealthCheck[] {
  const kinds = features.flatMap((feature) => feature.jobKinds ?? []);
  const consumers = features.flatMap((feature) => feature.consumers ?? []);
  const deps = { env, store, kinds, findStalls: createStallWatch(env) };
  return [
    ...bindChecks(deps, [jobQueueStuck, jobQueuePaused, jobHung, scheduleFailed]),
    ...createEventChecks({ env, store, consumers }),
  ];
}

// Runs the health checks that the other features and the server declare, and reports their findings.

import type { Env } from "@sampan/env";
import { runHealthRounds } from "@sampan/env/health";
import type { Feature } from "../../management/feature.ts";
import { withDeps } from "../../management/route.ts";
import { type DiagnosisDeps, diagnosisRoutes } from "./diagnosis.api.ts";
import { healthRoutes } from "./health.api.ts";
import { type HealthDeps, type HealthOptions, RegistryHealth } from "./health.job.ts";

export type { DiagnosisDeps } from "./diagnosis.api.ts";
export type { HealthOptions } from "./health.job.ts";

export function createHealthFeature(
  env: Env,
  deps: HealthDeps & DiagnosisDeps,
  options: HealthOptions,
): Feature {
  const health = new RegistryHealth(env, deps, options);
  return {
    routes: [...withDeps(health, healthRoutes), ...withDeps<DiagnosisDeps>(deps, diagnosisRoutes)],
    loops: [{ run: (signal) => runHealthRounds(env, () => health.report("due"), signal) }],
  };
}

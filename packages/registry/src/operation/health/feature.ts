// Runs the health checks that the other features and the server declare, and reports their findings.

import type { Env } from "@sampan/env";
import { bindChecks, healthRoundMs } from "@sampan/env/health";
import { type Feature, withDeps } from "../../access/index.ts";
import { loop, RequestOutcomes } from "../../base/index.ts";
import { type DiagnosisDeps, type DiagnosisRouteDeps, diagnosisRoutes } from "./diagnosis.api.ts";
import { healthRoutes } from "./health.api.ts";
import { type HealthDeps, type HealthOptions, RegistryHealth } from "./health.job.ts";
import { findFailingRequests, requestsFailing } from "./requests.health.ts";

export type { DiagnosisDeps } from "./diagnosis.api.ts";
export type { HealthOptions } from "./health.job.ts";

export function createHealthFeature(
  env: Env,
  deps: HealthDeps & DiagnosisDeps & { readonly outcomes?: RequestOutcomes | undefined },
  options: HealthOptions,
): Feature {
  const requests = { clock: env.clock, outcomes: deps.outcomes ?? new RequestOutcomes(env.clock) };
  const checks = [...deps.checks, ...bindChecks(requests, [requestsFailing])];
  const health = new RegistryHealth(env, { ...deps, checks }, options);
  const listFailing = () =>
    findFailingRequests(requests)
      .filter((problem) => problem.severity === "error")
      .filter((problem) => !health.isMuted({ ...problem, check: requestsFailing.name, sinceMs: 0 }))
      .map(({ object }) => object);
  return {
    routes: [
      ...withDeps(health, healthRoutes),
      ...withDeps<DiagnosisRouteDeps>({ ...deps, listFailing }, diagnosisRoutes),
    ],
    loops: [
      loop({
        name: "health checks",
        effects: "none",
        everyMs: healthRoundMs,
        delayMs: healthRoundMs,
        run: async () => void (await health.report("due")),
      }),
    ],
  };
}

// Metrics with the names and labels of Harbor's, for existing dashboards and alerts.

import type { Env } from "@sampan/env";
import type { ExporterDeps } from "./exporter.api.ts";
import { createRequestMetrics, type RequestMetrics } from "./requests.ts";

export interface HarborMetrics extends RequestMetrics {
  run(signal: AbortSignal): Promise<void>;
}

export function createHarborMetrics(env: Env, deps: ExporterDeps): HarborMetrics {
  return {
    ...createRequestMetrics(env),
    run: async (signal) =>
      (await import("./exporter.api.ts")).createExporter(env, deps).run(signal),
  };
}

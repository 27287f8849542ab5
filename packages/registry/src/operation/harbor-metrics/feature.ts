// Metrics with the names and labels of Harbor's, for existing dashboards and alerts.

import type { Env } from "@sampan/env";
import { type Loop, loop, type Next } from "../../base/index.ts";
import type { Exporter, ExporterDeps } from "./exporter.api.ts";
import { createRequestMetrics, type RequestMetrics } from "./requests.ts";

export interface HarborMetrics extends RequestMetrics {
  readonly loop: Loop;
}

/** The pause after a refresh is this long, or `pauseTimes` its duration if that is longer. */
const pauseMsMin = 30_000;
const pauseTimes = 20;

export function createHarborMetrics(env: Env, deps: ExporterDeps): HarborMetrics {
  let exporter: Exporter | undefined;
  async function run(signal: AbortSignal): Promise<Next> {
    exporter ??= (await import("./exporter.api.ts")).createExporter(env, deps);
    const startMs = env.clock.monotonic();
    await exporter.refresh(signal);
    return { waitMs: Math.max(pauseMsMin, (env.clock.monotonic() - startMs) * pauseTimes) };
  }
  return {
    ...createRequestMetrics(env),
    loop: loop({ name: "harbor_* metrics", effects: "none", everyMs: pauseMsMin, run }),
  };
}

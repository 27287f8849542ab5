// The features of the delivery area.

import type { Env } from "@sampan/env";
import type { Feature } from "../../management/feature.ts";
import type { ChartDeps } from "../charts/charts.api.ts";
import { createChartsFeature } from "../charts/index.ts";
import { createPreheatFeature, type PreheatFeatureDeps } from "../preheat/index.ts";
import { createRetentionFeature, type RetentionDeps } from "../retention/index.ts";
import { createWebhooksFeature, type WebhookOptions } from "../webhooks/index.ts";

export function createDeliveryFeatures(
  env: Env,
  deps: ChartDeps & PreheatFeatureDeps & RetentionDeps,
  options: WebhookOptions & {
    readonly graceMs: number;
    readonly externalUrl: string | null;
    readonly instance: string;
  },
): Feature[] {
  return [
    createChartsFeature(env, deps),
    createWebhooksFeature(env, deps, options),
    createRetentionFeature(env, deps, options),
    createPreheatFeature(env, deps, options),
  ];
}

// The features of the delivery area.

import type { Env } from "@sampan/env";
import type { Feature } from "../access/index.ts";
import type { ChartDeps } from "./charts/charts.api.ts";
import { createChartsFeature } from "./charts/feature.ts";
import { createPreheatFeature, type PreheatFeatureDeps } from "./preheat/feature.ts";
import { createRetentionFeature, type RetentionDeps } from "./retention/feature.ts";
import { createWebhooksFeature, type WebhookOptions } from "./webhooks/feature.ts";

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

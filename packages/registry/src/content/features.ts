// The features of the content area, except those that /v2/ itself needs: pulls and the guard of the disk.

import type { Env } from "@sampan/env";
import { type ArtifactsDeps, createArtifactsFeature } from "./artifacts/feature.ts";
import type { ListIndex } from "./artifacts/list-index/list-index.job.ts";
import { createBlockCompletion } from "./blocks/completion.job.ts";
import type { ContentFeature } from "./content-feature.ts";
import type { CollectorOptions } from "./gc/collect.job.ts";
import { createGcFeature } from "./gc/feature.ts";
import { createImmutabilityFeature } from "./immutability/feature.ts";
import { createLabelsFeature } from "./labels/feature.ts";
import type { LabelDeps } from "./labels/labels.api.ts";
import { createLazyPullFeature } from "./lazy-pull/feature.ts";
import type { ReconversionDeps } from "./lazy-pull/reconversion.ts";
import { createQuotasFeature } from "./quotas/feature.ts";
import { createProtectionFeature } from "./running/protection-feature.ts";
import { type ReporterTokenDeps, withReporterToken } from "./running/reporter-token.ts";
import { reportRoutes } from "./running/reports.api.ts";
import { createTagHistoryFeature } from "./tag-history/feature.ts";
import { createTrashFeature } from "./trash/feature.ts";

export type ContentDeps = ArtifactsDeps & LabelDeps & ReconversionDeps & ReporterTokenDeps;

export interface ContentArea {
  readonly features: readonly ContentFeature[];
  readonly listIndex: ListIndex;
}

export function createContentArea(
  env: Env,
  deps: ContentDeps,
  options: CollectorOptions,
): ContentArea {
  const artifacts = createArtifactsFeature(env, deps);
  const features = [
    artifacts,
    createLazyPullFeature(env, deps),
    createLabelsFeature(deps),
    createTagHistoryFeature(env, deps),
    createTrashFeature(env, deps),
    createImmutabilityFeature(),
    { routes: [], loops: [createBlockCompletion(env, deps)] },
    createQuotasFeature(env, deps),
    { routes: withReporterToken(deps, reportRoutes) },
    createGcFeature(env, deps, options),
    createProtectionFeature(env, deps),
  ];
  return { features, listIndex: artifacts.listIndex };
}

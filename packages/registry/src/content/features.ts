// The features of the content area, except those that /v2/ itself needs: pulls and the guard of the disk.

import type { Env } from "@sampan/env";
import type { ContentFeature } from "../../content/feature.ts";
import { type ArtifactsDeps, createArtifactsFeature } from "../artifacts/index.ts";
import type { ListIndex } from "../artifacts/list-index/list-index.job.ts";
import type { CollectorOptions } from "../gc/collect.job.ts";
import { createGcFeature } from "../gc/index.ts";
import { createImmutabilityFeature } from "../immutability/index.ts";
import { createLabelsFeature } from "../labels/index.ts";
import type { LabelDeps } from "../labels/labels.api.ts";
import { createLazyPullFeature } from "../lazy-pull/index.ts";
import type { ReconversionDeps } from "../lazy-pull/reconversion.ts";
import { createQuotasFeature } from "../quotas/index.ts";
import { createTagHistoryFeature } from "../tag-history/index.ts";
import { createTrashFeature } from "../trash/index.ts";

export type ContentDeps = ArtifactsDeps & LabelDeps & ReconversionDeps;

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
    createQuotasFeature(env, deps),
    createGcFeature(env, deps, options),
  ];
  return { features, listIndex: artifacts.listIndex };
}

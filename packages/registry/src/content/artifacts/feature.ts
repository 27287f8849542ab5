// Repositories, artifacts, tags and accessories in the management API.

import type { Env } from "@sampan/env";
import { type Feature, withDeps } from "../../access/index.ts";
import type { BlobStore } from "../../base/index.ts";
import type { PullCheck } from "../distribution/pull-check.ts";
import { createManifestKinds } from "../manifests/manifest-kinds.ts";
import { createFormatCache } from "../manifests/model-formats.ts";
import { createDeletionLoop } from "../repositories/repository-deletions.job.ts";
import { whereRoutes } from "../running/where.api.ts";
import { additionRoutes } from "./additions/additions.api.ts";
import { createChartReader } from "./additions/chart.api.ts";
import type { ReadAssessments } from "./artifact.api.ts";
import { createArtifactContent } from "./artifact-content.ts";
import { createArtifactDetails } from "./artifact-details.api.ts";
import { artifactRoutes } from "./artifacts.api.ts";
import { copyRoutes, type DenyRepositoryName } from "./copy/copy.api.ts";
import { iconRoutes } from "./icons/icons.api.ts";
import {
  createListIndex,
  type ListIndex,
  type ListIndexDeps,
} from "./list-index/list-index.job.ts";
import { createModelReader } from "./models/model-additions.api.ts";
import { violationsRoute } from "./policy-violations.api.ts";
import { createSizeMeasurer } from "./repositories/measured-sizes.job.ts";
import { repositoryRoutes } from "./repositories/repositories.api.ts";
import { sizeRoute } from "./repositories/size.api.ts";
import { updateTimesConsumer } from "./repositories/update-times.store.ts";
import { createSearchRoute } from "./search/search.api.ts";
import { repositoryTagRoutes } from "./tags/repository-tags.api.ts";
import { ruleMatchesRoutes } from "./tags/rule-matches.api.ts";
import { tagRoutes } from "./tags/tags.api.ts";

export interface ArtifactsDeps extends ListIndexDeps {
  readonly blobs: BlobStore;
  readonly checks: readonly PullCheck[];
  readonly readAssessments: ReadAssessments;
  readonly denyRepositoryName: DenyRepositoryName;
}

export function createArtifactsFeature(
  env: Env,
  deps: ArtifactsDeps,
): Feature & { readonly listIndex: ListIndex } {
  const listIndex = createListIndex(env, deps);
  const sizeMeasurer = createSizeMeasurer(env, deps.store);
  const artifactContent = createArtifactContent(env, deps);
  return {
    routes: [
      ...withDeps({ sizeMeasurer }, repositoryRoutes),
      sizeRoute,
      createSearchRoute(),
      ...withDeps(
        {
          details: createArtifactDetails(artifactContent),
          readAssessments: deps.readAssessments,
          listIndex,
          formats: createFormatCache(),
        },
        [...artifactRoutes, ...repositoryTagRoutes],
      ),
      ...withDeps({ ...deps, artifactContent }, copyRoutes),
      ...tagRoutes,
      ...withDeps({ checks: deps.checks, kinds: createManifestKinds(deps) }, [violationsRoute]),
      ...whereRoutes,
      ...ruleMatchesRoutes,
      ...iconRoutes,
      ...withDeps(
        {
          artifactContent,
          charts: createChartReader(),
          models: createModelReader(artifactContent),
        },
        additionRoutes,
      ),
    ],
    consumers: [updateTimesConsumer],
    loops: [createDeletionLoop(env, deps.store), sizeMeasurer.loop, ...listIndex.loops],
    listIndex,
  };
}

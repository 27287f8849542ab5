// Software bills of materials in SPDX and CycloneDX, stored as accessories of their images.

import type { Env } from "@sampan/env";
import { withDeps } from "../../access/index.ts";
import { type ContentFeature, createArtifactContent } from "../../content/index.ts";
import { createSbomJob, type GenerateDeps } from "./generate.job.ts";
import { createRegeneration } from "./regeneration.ts";
import { sbomRoutes } from "./sbom.api.ts";
import { createSbomOnPush, type SbomRequestDeps } from "./sbom-requests.ts";

export { createSbomScans } from "./sbom-requests.ts";

export function createSbomFeature(
  env: Env,
  deps: GenerateDeps & SbomRequestDeps,
  options: { readonly version: string },
): ContentFeature {
  return {
    routes: withDeps(createArtifactContent(env, deps), sbomRoutes),
    jobKinds: [createSbomJob(env, deps, options)],
    repairSources: [createRegeneration(env, deps)],
    consumers: [createSbomOnPush(env, deps)],
  };
}

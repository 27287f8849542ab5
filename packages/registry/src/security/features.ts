// The features of the security area.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { PullCheck } from "../../auth/permissions/pull-check.ts";
import type { BlobStore } from "../../blobs/blobs.ts";
import type { ContentFeature } from "../../content/feature.ts";
import type { AdvisoryOptions } from "../advisories/advisories.job.ts";
import { createAdvisoriesFeature } from "../advisories/index.ts";
import type { ReadAssessments } from "../artifacts/artifact.api.ts";
import { createSbomFeature, createSbomScans } from "../sbom/index.ts";
import { createScannersFeature, createSelectScanner } from "../scanners/index.ts";
import { createScanning } from "../scanning/index.ts";
import { createAssessmentReader } from "../scanning/reports/assessments.api.ts";
import { createSecurityHubFeature } from "../security-hub/index.ts";
import { createSigningFeature, createVerdicts } from "../signing/index.ts";
import { createVulnerabilityPolicyFeature } from "../vulnerability-policy/index.ts";

export interface SecurityArea {
  readonly features: readonly ContentFeature[];
  /** An image must pass them to be pulled, cached or preheated. */
  readonly checks: readonly PullCheck[];
  readonly readAssessments: ReadAssessments;
}

export function createSecurityArea(
  env: Env,
  { store, blobs }: { readonly store: Store; readonly blobs: BlobStore },
  options: AdvisoryOptions & { readonly version: string; readonly externalUrl: string | null },
): SecurityArea {
  const feed = createAdvisoriesFeature(env, { store }, options);
  const { advisories } = feed;
  const selectScanner = createSelectScanner(env, { store }, options);
  const scanning = createScanning(env, { store, blobs, advisories, selectScanner }, options);
  const { scans, reports } = scanning;
  const verdicts = createVerdicts(env, { store, blobs });
  const deps = { store, blobs, scans, reports, verdicts };
  const features: ContentFeature[] = [
    scanning.createFeature(createSbomScans(env, deps)),
    createSbomFeature(env, deps, options),
    feed,
    createScannersFeature(env, deps),
    createSecurityHubFeature(env, deps),
    createSigningFeature(env, deps),
    createVulnerabilityPolicyFeature(env, deps),
  ];
  return {
    features,
    checks: features.flatMap((feature) => feature.pullChecks ?? []),
    readAssessments: createAssessmentReader(verdicts),
  };
}

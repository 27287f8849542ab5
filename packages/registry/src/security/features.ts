// The features of the security area.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { BlobStore } from "../base/index.ts";
import type { ContentFeature, PullCheck, ReadAssessments } from "../content/index.ts";
import type { AdvisoryOptions } from "./advisories/advisories.job.ts";
import { createAdvisoriesFeature } from "./advisories/feature.ts";
import { createAssessmentReader } from "./assessments.api.ts";
import { createSbomFeature, createSbomScans } from "./sbom/feature.ts";
import { createScannersFeature, createSelectScanner } from "./scanners/feature.ts";
import { createScanning } from "./scanning/feature.ts";
import { createSecurityHubFeature } from "./security-hub/feature.ts";
import { createSigningFeature, createVerdicts } from "./signing/feature.ts";
import { createVulnerabilityPolicyFeature } from "./vulnerability-policy/feature.ts";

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
  const policies = [createSigningFeature(env, deps), createVulnerabilityPolicyFeature(env, deps)];
  const features: ContentFeature[] = [
    scanning.createFeature(createSbomScans(env, deps)),
    createSbomFeature(env, deps, options),
    feed,
    createScannersFeature(env, deps),
    createSecurityHubFeature(env, deps),
    ...policies,
  ];
  return {
    features,
    checks: policies.flatMap((policy) => policy.pullChecks),
    readAssessments: createAssessmentReader(verdicts),
  };
}

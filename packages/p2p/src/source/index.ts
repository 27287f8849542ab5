// Public API of sources, the upstream origins of blobs.

export { isForbiddenAddress } from "./forbidden-addresses.ts";
export type { LoginGrants } from "./login-grants.ts";
export { withLoginVerdicts } from "./login-verdicts.ts";
export { createMemorySource, type MemorySource } from "./memory-source.ts";
export { createOriginLimit, type OriginLimit } from "./origin-limit.ts";
export { withPublicContent } from "./outage.ts";
export { PrivateContent } from "./private-content.ts";
export { PublicContent, type PublicRecord } from "./public-content.ts";
export {
  openPrivateRecords,
  openPublicRecords,
  readPrivateRecords,
  readPublicRecords,
} from "./public-record-files.ts";
export type { UnsentPulls } from "./pull-reports.ts";
export { askForReferrers } from "./referrers.ts";
export { canonicalName, isListed, isLoopbackName, type Upstream } from "./registry-location.ts";
export {
  createRegistrySource,
  type RegistrySource,
  type RegistrySourceOptions,
} from "./registry-source.ts";
export type {
  FoundBlob,
  FoundManifest,
  ManifestRequest,
  Refusal,
  RefusalCause,
  Source,
} from "./source.ts";
export { sourceThreadsMax } from "./threads/threaded-client.ts";

// What the areas above this one may import. README.md describes the area.

export type { AdvisoryOptions } from "./advisories/advisories.job.ts";
export { createSecurityArea, type SecurityArea } from "./features.ts";
export { listRegistrations, scannerChoices } from "./scanners/registrations.store.ts";
export { isUnfinished, readImageRecords } from "./scanning/scans/scan-status.ts";
export {
  formatOf,
  listSigners,
  listWithdrawn,
  readEffectiveSigners,
  replaceSigners,
  signerLists,
} from "./signing/signers.store.ts";
export { parseSignerRequest, signerRequestOf } from "./signing/signers-request.api.ts";
export * as securityTableFiles from "./table-files.ts";
export { effectiveAllowlist } from "./vulnerability-policy/exemptions.ts";
export { policyOf } from "./vulnerability-policy/policy.core.ts";
export { lacksScan, runnableImagesOf } from "./vulnerability-policy/pull-check.ts";
export { editSystemAllowlist } from "./vulnerability-policy/system-allowlist.store.ts";

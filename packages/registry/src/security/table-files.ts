// Every file of this area that declares a table. operation/tables.test.ts fails if one is missing.

export * as advisories from "./advisories/tables.store.ts";
export * as advisoriesUpdateState from "./advisories/update-state.store.ts";
export * as scannersRegistrations from "./scanners/registrations.store.ts";
export * as scanningMatchingMatchedRevision from "./scanning/matching/matched-revision.store.ts";
export * as scanningUpgradeLease from "./scanning/upgrade/lease.store.ts";
export * as securityHubExportFiles from "./security-hub/export-files.store.ts";
export * as signingSigners from "./signing/signers.store.ts";
export * as signingVerdicts from "./signing/verdicts.store.ts";
export * as systemAllowlist from "./vulnerability-policy/system-allowlist.store.ts";
export * as vulnerabilityPolicyVex from "./vulnerability-policy/vex.store.ts";

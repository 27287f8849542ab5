// The steps of a restore, in order: `inspectRestoreTarget`, `waitForTimestamp`, `beginRestore`,
// `copyBackup`, `reviewDamage`, optionally `disablePolicies`, and `finishRestore`. They throw `IoError`.

export { masterIdIn } from "./access/keys/rings.store.ts";
export { countGrants } from "./access/oidc/grants.store.ts";
export { parseBlobLocation } from "./base/blobs/location.ts";
export { createMasterKeys } from "./base/meta/master-keys.ts";
export type { RestoreMarker, RestoreTarget } from "./recovery/backup/restore.store.ts";
export {
  beginRestore,
  findRestore,
  finishRestore,
  inspectRestoreTarget,
  isSameRestore,
} from "./recovery/backup/restore.store.ts";
export type { RestoreCounts } from "./recovery/backup/restore.ts";
export { copyBackup, isFormatRecord, waitForTimestamp } from "./recovery/backup/restore.ts";
export { reviewDamage } from "./recovery/backup/restore-damage.ts";
export type { EnabledPolicies } from "./recovery/backup/restore-policies.ts";
export { disablePolicies, listEnabledPolicies } from "./recovery/backup/restore-policies.ts";
export { isRebuilding } from "./recovery/rebuild/marker.store.ts";

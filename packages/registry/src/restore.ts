// The steps of a restore, in order: `inspectRestoreTarget`, `waitForTimestamp`, `beginRestore`,
// `copyBackup`, `reviewDamage`, optionally `disablePolicies`, and `finishRestore`. They throw `IoError`.

export { parseBlobLocation } from "../blobs/location.ts";
export type { RestoreMarker, RestoreTarget } from "../features/backup/restore.store.ts";
export {
  beginRestore,
  findRestore,
  finishRestore,
  inspectRestoreTarget,
  isSameRestore,
} from "../features/backup/restore.store.ts";
export type { RestoreCounts } from "../features/backup/restore.ts";
export { copyBackup, isFormatRecord, waitForTimestamp } from "../features/backup/restore.ts";
export { reviewDamage } from "../features/backup/restore-damage.ts";
export type { EnabledPolicies } from "../features/backup/restore-policies.ts";
export { disablePolicies, listEnabledPolicies } from "../features/backup/restore-policies.ts";
export { masterIdIn } from "../features/keys/rings.store.ts";
export { countGrants } from "../features/oidc/grants.store.ts";
export { isRebuilding } from "../features/rebuild/marker.store.ts";
export { createMasterKeys } from "../meta/master-keys.ts";

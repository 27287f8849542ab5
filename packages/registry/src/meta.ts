// The public API of the registry's metadata, with one function per read or write. Reads take a
// `Reader` (a snapshot or an open transaction). Writes take the `Store` and use one transaction
// unless documented otherwise. Nothing here touches blob bytes.

export { createUser } from "./access/users/users.store.ts";
export type { BlobOwnership, CurrentClaim, LeftClaims } from "./base/meta/blob-ownership.ts";
export { copyRecord } from "./base/meta/copy.ts";
export { formatVersion, isInstalled, newestFormat } from "./base/meta/format.ts";
export { probeWrite } from "./base/meta/write-probe.ts";
export type { Project } from "./base/settings/projects/projects.store.ts";
export { findProject } from "./base/settings/projects/projects.store.ts";
export { readConfiguration } from "./base/settings/system/configuration.store.ts";
export { commitBlob, findBlob, locateBlob } from "./content/blobs/blob-links.ts";
export {
  changeBlobOwnership,
  readBlobOwnership,
  sampleLocations,
} from "./content/damage/blob-ownership.store.ts";
export { listStored } from "./content/damage/stored.store.ts";
export { putManifest } from "./content/manifests/exported-push.ts";
export { statManifest } from "./content/manifests/manifests.ts";
export { readQuotas, setQuota } from "./content/quotas/quotas.store.ts";
export { upgrade } from "./operation/migrations/format/upgrade.store.ts";
export { install } from "./operation/startup/installation.store.ts";
export { createProject } from "./projects/lifecycle/project-creation.store.ts";
export type { BackupScheduleState } from "./recovery/backup/schedule.store.ts";
export {
  awaitAcceptance,
  changeBackupSchedule,
  requestBackup,
  whyBackupsWait,
} from "./recovery/backup/schedule.store.ts";
export { connect, dismissMove, judgeStore } from "./recovery/copies/copies.store.ts";
export { isAt, isBackAt, marksOfUrl, type StoreLocation } from "./recovery/copies/location.core.ts";
export { locationOf, placeOf } from "./recovery/copies/whereabouts.core.ts";

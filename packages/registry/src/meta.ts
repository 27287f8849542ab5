// The public API of the registry's metadata, with one function per read or write. Reads take a
// `Reader` (a snapshot or an open transaction). Writes take the `Store` and use one transaction
// unless documented otherwise. Nothing here touches blob bytes.

export { commitBlob, findBlob, locateBlob } from "../content/blobs/blob-links.ts";
export { putManifest } from "../content/manifests/exported-push.ts";
export { statManifest } from "../content/manifests/manifests.ts";
export type { BackupScheduleState } from "../features/backup/schedule.store.ts";
export {
  changeBackupSchedule,
  requestBackup,
  whyBackupsWait,
} from "../features/backup/schedule.store.ts";
export { readConfiguration } from "../features/configuration/configuration.store.ts";
export { connect, dismissMove, judgeStore } from "../features/copies/copies.store.ts";
export type { StoreLocation } from "../features/copies/location.core.ts";
export { createProject } from "../features/projects/project-creation.store.ts";
export type { Project } from "../features/projects/projects.store.ts";
export { findProject } from "../features/projects/projects.store.ts";
export { readQuotas, setQuota } from "../features/quotas/quotas.store.ts";
export {
  changeBlobOwnership,
  readBlobOwnership,
  sampleLocations,
} from "../features/storage/blob-ownership.store.ts";
export { listStored } from "../features/storage/stored.store.ts";
export { install } from "../features/system/installation.store.ts";
export { createUser } from "../features/users/users.store.ts";
export type { BlobOwnership, CurrentClaim, LeftClaims } from "../meta/blob-ownership.ts";
export { copyRecord } from "../meta/copy.ts";
export { formatVersion, isInstalled, newestFormat } from "../meta/format.ts";
export { probeWrite } from "../meta/write-probe.ts";
export { upgrade } from "../migrations/format/upgrade.store.ts";

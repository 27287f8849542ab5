// What the areas above this one may import. README.md describes the area.

export { createBackupFeature } from "./backup/feature.ts";
export type { BackupHost } from "./backup/reading.ts";
export type { ReferenceClock } from "./clocks/reference.ts";
export { createRecoveryFeatures } from "./features.ts";
export { forgetNote, journalState } from "./journal/tables.store.ts";
export { openRecovery } from "./open.ts";
export type { Renewable, Renewing } from "./renewal.ts";
export { saveBlocks } from "./replay/block-files.ts";
export { createPurgeGate } from "./replay/gate.ts";
export * as recoveryTableFiles from "./table-files.ts";

// The rebuild of the metadata from the journal of the blob store. The functions throw `IoError`.

export { openJournal } from "./recovery/journal/reader.ts";
export type { RebuildOptions, Rebuilt } from "./recovery/rebuild/rebuild.ts";
export { beginRebuild, previewRebuild, rebuild } from "./recovery/rebuild/rebuild.ts";
export type { OmissionReason } from "./recovery/rebuild/report.core.ts";
export { hasLosses, omissionReasons } from "./recovery/rebuild/report.core.ts";

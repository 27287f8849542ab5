// The rebuild of the metadata from the journal of the blob store. The functions throw `IoError`.

export { openJournal } from "../features/journal/reader.ts";
export type { RebuildOptions, Rebuilt } from "../features/rebuild/rebuild.ts";
export { beginRebuild, previewRebuild, rebuild } from "../features/rebuild/rebuild.ts";
export type { OmissionReason } from "../features/rebuild/report.core.ts";
export { hasLosses, omissionReasons } from "../features/rebuild/report.core.ts";

// A registry's configuration as one document: export, plan and apply.

export { type Api, ApiError } from "./api.ts";
export { applyChanges } from "./apply.ts";
export type { Change } from "./change.ts";
export { type Document, documentSchema } from "./document/document.ts";
export { maskedText, Secret, secretsIn } from "./document/secret.ts";
export type { Note } from "./entries.ts";
export { exportOf } from "./export.ts";
export { withFollowedRules } from "./followed-rules.ts";
export { withStoredPatterns } from "./literal-patterns.ts";
export { type Plan, planChanges } from "./plan.ts";
export { notesOnDefaults, withProjectDefaults } from "./project-defaults.ts";
export { type Reading, readDocument } from "./read.ts";
export type { Wanted } from "./read-needs.ts";
export { withStoredSafeguards } from "./safeguards.ts";
export {
  documentBytesMax,
  formatDocument,
  type LineProblem,
  type ParsedDocument,
  parseDocument,
  problemsMax,
} from "./yaml.ts";

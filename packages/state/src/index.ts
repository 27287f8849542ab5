// A registry's configuration as one document: export, plan and apply.

export { type Api, ApiError } from "./api.ts";
export { applyChanges, type Outcome } from "./apply.ts";
export { type Document, documentSchema } from "./document/document.ts";
export { Secret } from "./document/secret.ts";
export { type Change, type Plan, planChanges } from "./plan.ts";
export { readDocument } from "./read.ts";

// What a repository had in the registry that it is imported from, and a push cannot carry: times,
// labels, the description and the pull count. Harbor has no such operations.

import type { XStatic } from "typebox/schema";

/** The limits of one request. An artifact with more tags is sent in several. */
export const importedArtifactsMax = 200;
export const importedTagsMax = 1_000;

const name = { type: "string", maxLength: 255 } as const;
const count = { type: "integer", minimum: 0, maximum: 1e15 } as const;
/** Milliseconds since the epoch, or 0 for never. */
const time = { type: "integer", minimum: 0, maximum: 1e14 } as const;

const artifact = {
  type: "object",
  required: ["digest", "pushed_ms", "pulled_ms", "label_ids", "tags"],
  properties: {
    digest: name,
    pushed_ms: time,
    pulled_ms: time,
    label_ids: {
      type: "array",
      maxItems: 100,
      items: { type: "integer", minimum: 1, maximum: 0xffff_ffff },
    },
    tags: {
      type: "array",
      maxItems: importedTagsMax,
      items: {
        type: "object",
        required: ["name", "pushed_ms", "pulled_ms"],
        properties: { name, pushed_ms: time, pulled_ms: time },
      },
    },
  },
} as const;
export type ApiImportedArtifact = XStatic<typeof artifact>;

export const importedContentSchema = {
  type: "object",
  required: ["repository"],
  properties: {
    repository: name,
    /** Compares without writing. */
    dry_run: { type: "boolean" },
    artifacts: { type: "array", maxItems: importedArtifactsMax, items: artifact },
    details: {
      type: "object",
      required: ["description", "pull_count", "created_ms"],
      properties: {
        description: { type: "string", maxLength: 65_536 },
        pull_count: count,
        created_ms: time,
      },
    },
  },
} as const;
export type ApiImportedContent = XStatic<typeof importedContentSchema>;

/** `outdated` occurs only in a dry run. `conflict`: the labels or the description cannot be set. */
const state = { type: "string", enum: ["absent", "outdated", "conflict", "current"] } as const;
export type ApiImportState = XStatic<typeof state>;

const tagState = {
  type: "object",
  required: ["state"],
  properties: {
    /**
     * `absent`: the tag is missing, or has a digest or push time from an earlier import. `local`: a
     * user of this registry pushed it with the same digest. `conflict`: with another digest.
     */
    state: { type: "string", enum: ["absent", "local", "conflict", "current"] },
    /** The Sampan-Tag-Version for pushing an absent tag. A user's later push supersedes it. */
    version: { type: "integer" },
  },
} as const;
export type ApiImportedTagState = XStatic<typeof tagState>;

/** The lists are in the order of the request. */
export const importStatesSchema = {
  type: "object",
  required: ["artifacts"],
  properties: {
    artifacts: {
      type: "array",
      items: {
        type: "object",
        required: ["state", "tags"],
        properties: { state, tags: { type: "array", items: tagState } },
      },
    },
    details: state,
  },
} as const;
export type ApiImportStates = XStatic<typeof importStatesSchema>;

export const importedReferencesQuerySchema = {
  type: "object",
  required: ["repository", "type"],
  properties: { repository: name, type: { type: "string", enum: ["digest", "tag"] }, after: name },
} as const;

export const importedReferencesSchema = {
  type: "object",
  required: ["references"],
  properties: {
    references: { type: "array", items: { type: "string" } },
    /** The `after` of the next page. Absent on the last page. */
    next: { type: "string" },
  },
} as const;
export type ApiImportedReferences = XStatic<typeof importedReferencesSchema>;

export const importedDeletionRequestSchema = {
  type: "object",
  required: ["repository"],
  properties: {
    repository: name,
    /** A digest or a tag. Without one, the request is for the whole repository. */
    reference: name,
    /** Also deletes an accessory whose subject is here. */
    detach: { type: "boolean" },
    dry_run: { type: "boolean" },
  },
} as const;
export type ApiImportedDeletionRequest = XStatic<typeof importedDeletionRequestSchema>;

export const importedDeletionSchema = {
  type: "object",
  required: ["state"],
  properties: {
    /**
     * These are the reasons to keep it. `local`: a user has pushed, tagged or signed it here. `listed`:
     * an index lists it. `attached`: it is an accessory of `subject`. `no-bin`: the recycle bin is off.
     * `running`: a node runs it, or may run it.
     */
    state: {
      type: "string",
      enum: ["deleted", "absent", "local", "listed", "attached", "immutable", "no-bin", "running"],
    },
    subject: { type: "string" },
    /** The number of other manifests and accessory tags that go with an artifact. */
    dependants: { type: "integer" },
  },
} as const;
export type ApiImportedDeletion = XStatic<typeof importedDeletionSchema>;

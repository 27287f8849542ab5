// The recycle bin, which Harbor's API does not have. The routes are under /projects/{project}:
//
//   GET    /trash?FILTER&page=&page_size=   ApiTrashEntry[], newest first
//   GET    /trash?FILTER&purge=true         the same, but all that a purge with this filter removes
//   GET    /trash/entries/{id}              ApiTrashEntry
//   DELETE /trash/entries/{id}              ApiPurged
//   DELETE /trash?FILTER or ?all=true       ApiPurged
//
// With `permanent=true`, the deletion of an artifact, a repository or a project also returns ApiPurged.

import type { XStatic } from "typebox/schema";
import { causeTypes } from "../core/cause.ts";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const textOrNull = { type: ["string", "null"] } as const;
const integer = { type: "integer" } as const;
const changeCauseSchema = {
  type: "object",
  required: ["type"],
  properties: {
    type: { type: "string", enum: causeTypes },
    execution_id: integer,
    remote: { type: "boolean" },
  },
} as const;

export const trashFilterSchema = {
  type: "object",
  properties: {
    /** The repository's name without the project. */
    repository: { type: "string", minLength: 1, maxLength: 255 },
    tag: { type: "string", minLength: 1, maxLength: 128 },
    /** A digest or its first digits. It also finds the entries that have it as a platform. */
    digest: { type: "string", minLength: 1, maxLength: 135 },
    /** A part of `REPOSITORY:TAG`, or the start of a digest. */
    search: { type: "string", minLength: 1, maxLength: 512 },
    cause: { type: "string", enum: causeTypes },
    execution_id: { type: "integer", minimum: 1, maximum: 0xffff_ffff },
    /** Selects the deletions that another registry pushed or, if false, the others. */
    remote: { type: "boolean" },
  },
} as const;
export type ApiTrashFilter = XStatic<typeof trashFilterSchema>;

/** A list with `purge=true` has it. A purge that sends its value as `mark` spares all later entries. */
export const trashMarkHeader = "x-trash-mark";

/** The lists in a response end at this length; the counts beside them are complete. */
export const trashItemsMax = 100;

export const trashEntrySchema = {
  type: "object",
  required: [
    "id",
    "kind",
    "project_id",
    "repository",
    "digest",
    "tags",
    "tag_count",
    "media_type",
    "artifact_type",
    "size",
    "child_count",
    "accessory_count",
    "labels",
    "push_time",
    "pull_time",
    "deletion_time",
    "expiry_time",
    "user",
    "cause",
    "present",
  ],
  properties: {
    id: text,
    /** `tag` if only tags were deleted, and the artifact stayed. */
    kind: { type: "string", enum: ["artifact", "tag"] },
    project_id: integer,
    /** With the project. */
    repository: text,
    digest: text,
    tags: { type: "array", items: text },
    tag_count: integer,
    media_type: text,
    artifact_type: textOrNull,
    /** The artifact's size, including layers that other artifacts share. */
    size: integer,
    /** The manifests that an index lists, such as platforms. */
    child_count: integer,
    /** Signatures, SBOMs and other accessories, also those of the children. */
    accessory_count: integer,
    /** The names of the labels that still exist. */
    labels: { type: "array", items: text },
    push_time: time,
    pull_time: textOrNull,
    deletion_time: time,
    expiry_time: time,
    /** From this time on, a full disk may purge the entry before it expires. */
    guaranteed_time: time,
    user: text,
    cause: changeCauseSchema,
    /** True if the repository has this digest now. */
    present: { type: "boolean" },
  },
} as const;
export type ApiTrashEntry = XStatic<typeof trashEntrySchema>;

export const heldBlobSchema = {
  type: "object",
  required: ["digest", "holder", "repository", "manifest"],
  properties: {
    digest: text,
    /** What still uses the blob: an artifact, an entry of a recycle bin, or a recent upload or mount. */
    holder: { type: "string", enum: ["artifact", "trash", "upload"] },
    /** Null, like `manifest`, if the holder is in another project. */
    repository: textOrNull,
    manifest: textOrNull,
  },
} as const;
export type ApiHeldBlob = XStatic<typeof heldBlobSchema>;

export const purgedSchema = {
  type: "object",
  required: ["entries", "held", "held_count", "complete"],
  properties: {
    /** The entries that were removed from the recycle bin. */
    entries: integer,
    /** Layers, configs and manifests that stay stored. */
    held: { type: "array", items: heldBlobSchema },
    held_count: integer,
    /** False if there were too many blobs to check them all, so that more may be held. */
    complete: { type: "boolean" },
  },
} as const;
export type ApiPurged = XStatic<typeof purgedSchema>;

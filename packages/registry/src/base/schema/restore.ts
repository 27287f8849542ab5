// Restoring from the recycle bin, which Harbor's API does not have.
//
//   POST   /projects/{project}/trash/restore   ApiEntryRestore → ApiRestored
//   POST   /restores/plan                      ApiRestoreRequest → ApiRestorePlan; changes nothing
//   POST   /restores                           ApiRestoreRequest → 201 ApiRestoreJob
//   GET    /restores?project=NAME              ApiRestoreJob[], newest first, paged
//   GET    /restores/{id}                      ApiRestoreJob
//   GET    /restores/{id}/log                  text
//   POST   /restores/{id}/stop
//   GET    /trash/projects                     ApiDeletedProject[], paged
//   POST   /trash/projects/{id}/restore        ApiProjectRestore → ApiRestoredProject
//   DELETE /trash/projects/{id}                ApiPurged

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

const text = { type: "string" } as const;
const texts = { type: "array", items: text } as const;
const name = { type: "string", minLength: 1, maxLength: 255 } as const;
const count = { type: "integer" } as const;
const execution = { type: "integer", minimum: 1, maximum: 0xffff_ffff } as const;

/** The lists in a response end at this length; the counts beside them are complete. */
export const restoreItemsMax = 100;

/** Needs `id` or `reference`. */
export const entryRestoreSchema = {
  type: "object",
  properties: {
    id: name,
    /** The full name, with the project. A tag needs it. */
    repository: name,
    /** A tag, a digest or the start of a digest. */
    reference: name,
    /** Also moves the tags that now point at another artifact. */
    overwrite: { type: "boolean" },
  },
} as const;
export type ApiEntryRestore = XStatic<typeof entryRestoreSchema>;

/** The tags that are not restored, because they now point at `digest`. */
const conflicts = {
  type: "array",
  items: {
    type: "object",
    required: ["tag", "digest"],
    properties: { tag: text, digest: text },
  },
} as const;

export const restoredSchema = {
  type: "object",
  required: ["repository", "digest", "tags", "conflicts", "warnings"],
  properties: { repository: text, digest: text, tags: texts, conflicts, warnings: texts },
} as const;
export type ApiRestored = XStatic<typeof restoredSchema>;

/**
 * Selects what an execution deleted, or the state `at` a time. Without either, it selects what the last
 * deletion of the repository, or of each of the project's repositories, deleted.
 */
export const restoreRequestSchema = {
  type: "object",
  properties: {
    /** Optional with `repository` or an execution. */
    project: name,
    /** The full name, with the project. */
    repository: name,
    retention_execution: execution,
    replication_execution: execution,
    /** The ID is one of a registry that replicates to this one. By default a local one is preferred. */
    remote: { type: "boolean" },
    at: time,
    /** From the plan that the user confirmed. A restore to a time leaves later changes alone. */
    planned_at: time,
    /** Also moves the tags that now point at another artifact. `at` always does. */
    overwrite: { type: "boolean" },
  },
} as const;
export type ApiRestoreRequest = XStatic<typeof restoreRequestSchema>;

const restoreStepSchema = {
  type: "object",
  required: ["action", "repository", "digest", "tags", "conflicts"],
  properties: {
    /** `restore` takes an artifact out of the recycle bin; `tag` points tags at one that exists. */
    action: { type: "string", enum: ["restore", "tag", "untag", "delete"] },
    repository: text,
    digest: text,
    tags: texts,
    conflicts,
    /** Why the step cannot be done, or why it failed. */
    problem: text,
  },
} as const;
export type ApiRestoreStep = XStatic<typeof restoreStepSchema>;

const restoreCountsSchema = {
  type: "object",
  required: ["artifacts", "tags", "deleted_artifacts", "deleted_tags", "conflicts", "failed"],
  properties: {
    artifacts: count,
    tags: count,
    deleted_artifacts: count,
    deleted_tags: count,
    conflicts: count,
    /** The steps with a problem. */
    failed: count,
  },
} as const;
export type ApiRestoreCounts = XStatic<typeof restoreCountsSchema>;

export const restorePlanSchema = {
  type: "object",
  required: ["counts", "total", "steps", "warnings", "planned_at"],
  properties: {
    planned_at: time,
    counts: restoreCountsSchema,
    /** The number of steps. */
    total: count,
    /** Steps with a problem or a conflict come first. */
    steps: { type: "array", items: restoreStepSchema },
    /** The effect of all steps together, if the plan is for one project and that has a limit. */
    quota: {
      type: "object",
      required: ["hard_bytes", "used_bytes", "added_bytes", "freed_bytes", "fits"],
      properties: {
        hard_bytes: count,
        used_bytes: count,
        added_bytes: count,
        freed_bytes: count,
        fits: { type: "boolean" },
      },
    },
    warnings: texts,
  },
} as const;
export type ApiRestorePlan = XStatic<typeof restorePlanSchema>;

export const restoreJobSchema = {
  type: "object",
  required: [
    "id",
    "request",
    "operator",
    "status",
    "message",
    "start_time",
    "counts",
    "problems",
    "warnings",
  ],
  properties: {
    id: count,
    request: restoreRequestSchema,
    operator: text,
    /** `Error` if any step failed. The same request then does what is left. */
    status: { type: "string", enum: ["Pending", "Running", "Success", "Error", "Stopped"] },
    message: text,
    start_time: time,
    end_time: time,
    /** What is done so far. */
    counts: restoreCountsSchema,
    /** The steps with a problem or a conflict. */
    problems: { type: "array", items: restoreStepSchema },
    warnings: texts,
  },
} as const;
export type ApiRestoreJob = XStatic<typeof restoreJobSchema>;

export const deletedProjectSchema = {
  type: "object",
  required: ["project_id", "name", "deleted_by", "deletion_time", "expiry_time", "name_taken"],
  properties: {
    project_id: count,
    name: text,
    deleted_by: text,
    deletion_time: time,
    expiry_time: time,
    name_taken: { type: "boolean" },
  },
} as const;
export type ApiDeletedProject = XStatic<typeof deletedProjectSchema>;

export const projectRestoreSchema = {
  type: "object",
  properties: {
    /** The default is the name that it had. */
    name,
  },
} as const;
export type ApiProjectRestore = XStatic<typeof projectRestoreSchema>;

export const restoredProjectSchema = {
  type: "object",
  required: ["project_id", "name", "job", "warnings"],
  properties: {
    project_id: count,
    name: text,
    /** Restores its deleted repositories. */
    job: restoreJobSchema,
    warnings: texts,
  },
} as const;
export type ApiRestoredProject = XStatic<typeof restoredProjectSchema>;

// Tag history and rollback. The routes are under
// /projects/{project_name}/repositories/{repository_name}/tags/{tag_name}:
//
//   GET  /history?page=&page_size=   TagHistoryEntry[], newest first
//   GET  /history?at=TIME            the one entry that was in force then
//   POST /rollback                   TagRollbackRequest → TagRollback

import type { XStatic } from "typebox/schema";
import type { Cause, CauseType } from "../core/cause.ts";
import { time } from "./api.ts";

export interface ChangeCause {
  readonly type: CauseType;
  readonly execution_id?: number;
  /** True if another registry pushed the change. `execution_id` is then an ID of that registry. */
  readonly remote?: boolean;
}

export function changeCauseOf({ type, executionId, isRemote }: Cause): ChangeCause {
  return {
    type,
    ...(executionId !== undefined && { execution_id: executionId }),
    ...(isRemote === true && { remote: true }),
  };
}

export interface TagHistoryEntry {
  readonly time: string;
  /** `set` is the oldest known state of a tag whose earlier history is unknown. */
  readonly action: "created" | "moved" | "deleted" | "set";
  /** Null if the tag was deleted. */
  readonly digest: string | null;
  readonly previous_digest: string | null;
  /** Null if it is unknown, or if the caller may neither push nor list the project's members. */
  readonly user: string | null;
  /** Null if the tag was written by a release that kept no history. */
  readonly cause: ChangeCause | null;
  /** Where the artifact of `digest` is now. A rollback to one that is `gone` fails. */
  readonly artifact: "present" | "trash" | "gone" | null;
}

const textOrNull = { type: ["string", "null"] } as const;

export const tagHistoryEntrySchema = {
  type: "object",
  required: ["time", "action", "digest", "previous_digest", "user", "cause", "artifact"],
  properties: {
    time,
    action: { type: "string", enum: ["created", "moved", "deleted", "set"] },
    digest: textOrNull,
    previous_digest: textOrNull,
    user: textOrNull,
    cause: {
      anyOf: [
        {
          type: "object",
          required: ["type"],
          properties: {
            type: { type: "string" },
            execution_id: { type: "integer" },
            remote: { type: "boolean" },
          },
        },
        { type: "null" },
      ],
    },
    artifact: { ...textOrNull, enum: ["present", "trash", "gone", null] },
  },
} as const;

/**
 * Without `digest` or `time`, the tag goes back to its previous digest. `expected_digest` is then
 * required, because a repeated request would otherwise undo itself.
 */
export const tagRollbackRequestSchema = {
  type: "object",
  properties: {
    /** A digest in the tag's history, or a unique prefix of one. */
    digest: { type: "string", maxLength: 255 },
    time: { type: "string", maxLength: 64 },
    /** The rollback fails with 409 unless the tag has this digest. Empty for a deleted tag. */
    expected_digest: { type: "string", maxLength: 255 },
  },
} as const;
export type TagRollbackRequest = XStatic<typeof tagRollbackRequestSchema>;

export const tagRollbackSchema = {
  type: "object",
  required: ["repository", "tag", "digest", "previous_digest", "changed", "restored"],
  properties: {
    repository: { type: "string" },
    tag: { type: "string" },
    digest: { type: "string" },
    /** Null if the tag was deleted. */
    previous_digest: textOrNull,
    /** False if the tag already had the digest. */
    changed: { type: "boolean" },
    /** True if the artifact came back from the recycle bin. */
    restored: { type: "boolean" },
    warnings: { type: "array", items: { type: "string" } },
  },
} as const;
export type TagRollback = XStatic<typeof tagRollbackSchema>;

// Tag history and rollback. The routes are under
// /projects/{project_name}/repositories/{repository_name}/tags/{tag_name}:
//
//   GET  /history?page=&page_size=   TagHistoryEntry[], newest first
//   GET  /history?at=TIME            the one entry that was in force then
//   POST /rollback                   TagRollbackRequest → TagRollback

import type { Cause, CauseType } from "../core/cause.ts";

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
  /** Null, like `cause`, if the tag was written by a release that kept no history. */
  readonly user: string | null;
  readonly cause: ChangeCause | null;
  /** Where the artifact of `digest` is now. A rollback to one that is `gone` fails. */
  readonly artifact: "present" | "trash" | "gone" | null;
}

/** Without `digest` or `time`, the tag goes back to its previous digest. */
export interface TagRollbackRequest {
  /** A digest in the tag's history, or a unique prefix of one. */
  readonly digest?: string;
  readonly time?: string;
  /**
   * The rollback fails with 409 unless the tag has this digest; an empty string stands for a deleted
   * tag. A request with this field can be repeated safely.
   */
  readonly expected_digest?: string;
}

export interface TagRollback {
  readonly repository: string;
  readonly tag: string;
  readonly digest: string;
  /** Null if the tag was deleted. */
  readonly previous_digest: string | null;
  /** False if the tag already had the digest. */
  readonly changed: boolean;
  /** True if the artifact came back from the recycle bin. */
  readonly restored: boolean;
}

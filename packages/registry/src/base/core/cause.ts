// Why a tag changed or an artifact was deleted. Tag history and the recycle bin store it beside the actor.

/** Records store a type's name or its position: append only, never rename or reorder. */
export const causeTypes = [
  "push",
  // A request that creates a tag, or deletes a tag or an artifact.
  "user",
  "copy",
  "retention",
  "replication",
  "gc",
  "repository-deletion",
  "project-deletion",
  "proxy-cache",
  "import",
  "restore",
  "rollback",
] as const;

export type CauseType = (typeof causeTypes)[number];

export interface Cause {
  readonly type: CauseType;
  /** The execution of retention, replication, garbage collection or a restore. */
  readonly executionId?: number;
  /** True if another registry pushed the change. `executionId` is then an ID of that registry. */
  readonly isRemote?: boolean;
}

export const byPush: Cause = { type: "push" };
export const byUser: Cause = { type: "user" };

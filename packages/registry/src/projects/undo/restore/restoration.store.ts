// What one restore is asked to do, and how it ends.

import type { Env } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { Digest, Tag } from "@sampan/oci/model";
import type { Cause, CommitFailure, Project } from "../../../base/index.ts";
import type {
  ArtifactContent,
  ManifestOf,
  ManifestPushFailure,
  TrashEntry,
  TrashMember,
} from "../../../content/index.ts";

export interface Restorer {
  readonly env: Env;
  readonly store: Store;
  readonly artifactContent: ArtifactContent;
  readonly actor: string;
  readonly cause: Cause;
  /** True if the actor may delete artifacts, and so may undo the withdrawal of a signature. */
  readonly mayDelete: boolean;
}

export interface TagRestore {
  readonly tag: Tag;
  /** The default is now, as for a user's push. */
  readonly pushedMs?: number;
  readonly pulledMs?: number | null;
  /** The tag moves if it points here; null means that it is absent. Otherwise the restore fails. */
  readonly expected?: Digest | null;
}

export interface Restoration extends ManifestOf {
  readonly project: Pick<Project, "id" | "name">;
  /** The entry to restore. Without it, an artifact that is missing comes from its newest entry. */
  readonly entryId?: string;
  /** The default is the tags of the entry. */
  readonly tags?: readonly TagRestore[];
  /** Moves all tags, or this one, even if they point at another artifact. */
  readonly overwrite?: boolean | Tag;
  /** By how much the restore may exceed the quota. */
  readonly overdraftBytes?: number;
  /** Leaves out the eStargz copies, which can be made again, unless a user has pushed one. */
  readonly withoutCopies?: boolean;
}

export interface Restored {
  /** True if the repository lacked the artifact. */
  isRevived: boolean;
  /** The artifact's tags. Both lists end at `restoreItemsMax`. */
  tags: Tag[];
  tagCount: number;
  conflicts: { tag: Tag; digest: Digest }[];
  conflictCount: number;
  /** True if an accessory stayed deleted, because the actor may not undo its withdrawal. */
  lacksWithdrawn?: boolean;
}

export type RestoreFailure =
  | ManifestPushFailure
  | CommitFailure
  | { readonly code: "artifact-gone" | "entry-gone" | "being-deleted" | "deleted" | "read-only" }
  | { readonly code: "bin-off" | "incomplete" | "history-expired" | "name-released" }
  | { readonly code: "withdrawn" | "over-quota" }
  | { readonly code: "tag-changed"; readonly tag: Tag };

/** Thrown to roll back a transaction that has already pushed some manifests. */
export class RestoreError extends Error {
  readonly failure: RestoreFailure;

  constructor(failure: RestoreFailure) {
    super(failure.code);
    this.failure = failure;
  }
}

export interface Source {
  /** The entry that has the tags, and that the restore removes. */
  readonly entry: TrashEntry | null;
  /** The entry that has the manifests. That of a deleted tag may have outdated signatures. */
  readonly from: TrashEntry | null;
  /** The artifact, if only its tags are restored. A signature that it has lost since stays deleted. */
  readonly live: TrashMember | null;
}

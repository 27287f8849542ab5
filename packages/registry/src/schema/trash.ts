// The recycle bin, which Harbor's API does not have. The routes are under /projects/{project}:
//
//   GET    /trash?FILTER&page=&page_size=   ApiTrashEntry[], newest first
//   GET    /trash/entries/{id}              ApiTrashEntry
//   DELETE /trash/entries/{id}              ApiPurged
//   DELETE /trash?FILTER or ?all=true       ApiPurged
//
// With `permanent=true`, the deletion of an artifact, a repository or a project also returns ApiPurged.

import type { XStatic } from "typebox/schema";
import { causeTypes } from "../core/cause.ts";
import type { ChangeCause } from "./tag-history.ts";

export const trashFilterSchema = {
  type: "object",
  properties: {
    /** The repository's name without the project. */
    repository: { type: "string", minLength: 1, maxLength: 255 },
    tag: { type: "string", minLength: 1, maxLength: 128 },
    /** A digest or its first digits. It also finds the entries that have it as a platform. */
    digest: { type: "string", minLength: 1, maxLength: 135 },
    cause: { type: "string", enum: causeTypes },
    execution_id: { type: "integer", minimum: 1, maximum: 0xffff_ffff },
  },
} as const;
export type ApiTrashFilter = XStatic<typeof trashFilterSchema>;

/** The lists in a response end at this length; the counts beside them are complete. */
export const trashItemsMax = 100;

export interface ApiTrashEntry {
  readonly id: string;
  /** `tag` if only tags were deleted, and the artifact stayed. */
  readonly kind: "artifact" | "tag";
  readonly project_id: number;
  /** With the project. */
  readonly repository: string;
  readonly digest: string;
  readonly tags: readonly string[];
  readonly tag_count: number;
  readonly media_type: string;
  readonly artifact_type: string | null;
  /** The artifact's size, including layers that other artifacts share. */
  readonly size: number;
  /** The manifests that an index lists, such as platforms. */
  readonly child_count: number;
  /** Signatures, SBOMs and other accessories, also those of the children. */
  readonly accessory_count: number;
  /** The names of the labels that still exist. */
  readonly labels: readonly string[];
  readonly push_time: string;
  readonly pull_time: string | null;
  readonly deletion_time: string;
  readonly expiry_time: string;
  readonly user: string;
  readonly cause: ChangeCause;
  /** True if the repository has this digest now. */
  readonly present: boolean;
}

export interface ApiHeldBlob {
  readonly digest: string;
  /** What still uses the blob: an artifact, an entry of a recycle bin, or a recent upload or mount. */
  readonly holder: "artifact" | "trash" | "upload";
  /** Null, like `manifest`, if the holder is in another project. */
  readonly repository: string | null;
  readonly manifest: string | null;
}

export interface ApiPurged {
  /** The entries that were removed from the recycle bin. */
  readonly entries: number;
  /** Layers and configs that stay in the blob store. */
  readonly held: readonly ApiHeldBlob[];
  readonly held_count: number;
  /** False if there were too many blobs to check them all, so that more may be held. */
  readonly complete: boolean;
}

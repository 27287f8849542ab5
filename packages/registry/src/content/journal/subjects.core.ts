// The objects that the journal describes.

import type { Digest, RepositoryName, Tag } from "@sampan/oci/model";
import type { ProjectIdentity, ProjectName } from "../../base/index.ts";

/** The last deletion or purge of a manifest in one project. */
export interface Ending extends ProjectIdentity {
  readonly deletedMs: number;
  readonly isPermanent?: boolean;
}

/** Identifies an object. */
export type Subject =
  | { readonly type: "project"; readonly project: ProjectName }
  | { readonly type: "blob"; readonly digest: Digest }
  | { readonly type: "label"; readonly id: number }
  | { readonly type: "repository"; readonly repository: RepositoryName }
  | { readonly type: "manifest"; readonly repository: RepositoryName; readonly digest: Digest }
  | { readonly type: "tag"; readonly repository: RepositoryName; readonly tag: Tag };

/**
 * Within a type, keys sort like those of the metadata store. Labels have keys among those of blobs,
 * because that is how the journal stores them.
 */
export function subjectKey(subject: Subject): string {
  switch (subject.type) {
    case "project":
      return `1 ${subject.project}`;
    case "blob":
      return `2 ${subject.digest}`;
    case "label":
      return `2 ~label ${String(subject.id).padStart(10, "0")}`;
    case "repository":
      return `3 ${subject.repository}`;
    case "manifest":
      return `4 ${subject.repository} ${subject.digest}`;
    case "tag":
      return `5 ${subject.repository} ${subject.tag}`;
  }
}

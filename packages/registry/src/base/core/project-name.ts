// A project is the first component of a repository name: `library/nginx` belongs to `library`. As
// in Harbor, projects do not nest and every repository belongs to one.

import type { RepositoryName } from "@sampan/oci/model";

export type ProjectName = string & { readonly brand: "ProjectName" };

/** Harbor's bound. */
export const projectNameCharsMax = 255;

const grammar = /^[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*$/;

/**
 * Returns null unless the text is one repository name component (OCI distribution-spec, "Pulling
 * manifests").
 */
export function parseProjectName(text: string): ProjectName | null {
  return text.length <= projectNameCharsMax && grammar.test(text) ? (text as ProjectName) : null;
}

/** Null for a name of one component: such a repository cannot exist. */
export function projectOf(repository: RepositoryName): ProjectName | null {
  const slash = repository.indexOf("/");
  return slash === -1 ? null : (repository.slice(0, slash) as ProjectName);
}

/** Tells apart the projects of one name. A rebuild gives a project a new ID, but keeps its time. */
export interface ProjectIdentity {
  readonly id: number;
  readonly createdMs: number;
}

// Lists what a subject may do by putting each permission to the functions that authorize requests.
// The report has no rules of its own.

import {
  type ApiAccessRow,
  type AskedProject,
  mayUseRepository,
  type ProjectName,
  permissionsOfRole,
  projectCatalogue,
  repositoriesFor,
  repositoryActions,
  type Subject,
} from "../../base/index.ts";

export type Allowed = Pick<ApiAccessRow, "project" | "actions" | "permissions" | "repositories">;

const allPermissions = [
  ...new Set([...permissionsOfRole("projectAdmin"), ...projectCatalogue]),
].sort();

/** A grant is judged in a private project, because what everyone may do has a row of its own. */
export function asPrivate(name: ProjectName, id = 0): AskedProject {
  return { id, name, public: false };
}

/** The subject has at most one grant, so one limit applies. A null project stands for all projects. */
export function allowedIn(subject: Subject, project: AskedProject | null): Allowed {
  const held = allPermissions
    .map((permission) => ({ permission, ...repositoriesFor(subject, project, permission) }))
    .filter(({ none }) => !none);
  const permissions = held.map(({ permission }) => permission);
  const patterns = held[0]?.patterns ?? [];
  // Within its limit, the subject can do what a holder of these permissions can do anywhere.
  const holder: Subject = {
    type: "robot",
    grants: [{ kind: "project", project: "*", permissions }],
  };
  return {
    project: project?.name ?? "*",
    actions: repositoryActions.filter((action) => mayUseRepository(holder, null, action)),
    permissions,
    ...(patterns.length > 0 && { repositories: [...patterns] }),
  };
}

// Authorizes an identity: by its token's grants, or by reading the project and applying
// base/core/rbac.ts.

import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type AskedProject,
  findProject,
  mayInSystem,
  mayUseRepository,
  type ProjectName,
  type ProjectPermission,
  projectOf,
  type RepositoryAction,
  type RepositoryFilter,
  type RoleGrant,
  repositoriesFor,
  type Scope,
  type Subject,
  withSnapshot,
} from "../../../base/index.ts";
import { findGrants, listRoles, withOwnPermissions } from "../../members/roles.store.ts";
import type { Identity, TokenAccess } from "../identity.ts";
import { grants, onlyRepositoryOf } from "../identity.ts";

export interface RepositoryUse {
  readonly repository: RepositoryName;
  /** All of them are required. */
  readonly actions: readonly RepositoryAction[];
}

export function isAdmin(identity: Identity): boolean {
  return identity.type === "user" && identity.admin;
}

export function administersProjects(identity: Identity): boolean {
  if (identity.type !== "robot") return isAdmin(identity);
  return mayInSystem({ type: "robot", grants: identity.grants }, "project:create");
}

/** Returns a promise only if the project must be read. Hot path. */
export function mayUse(
  store: Store,
  identity: Identity,
  use: RepositoryUse,
): boolean | Promise<boolean> {
  const { repository, actions } = use;
  if (identity.type === "token") {
    return grants(identity.access, "repository", { name: repository, actions });
  }
  return isAdmin(identity) || mayUseByProject(store, identity, use);
}

async function mayUseByProject(
  store: Store,
  identity: Identity,
  { repository, actions }: RepositoryUse,
): Promise<boolean> {
  const name = projectOf(repository);
  if (name === null || (onlyRepositoryOf(identity) ?? repository) !== repository) return false;
  return withSnapshot(store, async (snapshot) => {
    const [project, subject] = await Promise.all([
      findProject(snapshot, name),
      subjectIn(snapshot, identity, name),
    ]);
    return actions.every((action) => mayUseRepository(subject, project, action, repository));
  });
}

/**
 * Returns the RBAC subject of an identity, with its grants in `project` unless that is null. A
 * registry token counts as anonymous here, because it carries its own grants.
 */
export async function subjectIn(
  reader: Reader,
  identity: Identity,
  project: ProjectName | null,
): Promise<Subject> {
  switch (identity.type) {
    case "user": {
      const { limit } = identity;
      const admin = identity.admin || limit?.admin === true;
      const isAsked = project !== null && !admin;
      const held = isAsked ? await findGrants(reader, identity, project) : [];
      const subject = { type: "user", admin, grants: held } as const;
      return limit === undefined ? subject : { ...subject, limit };
    }
    case "robot":
      return { type: "robot", grants: identity.grants };
    case "anonymous":
    case "token":
      return { type: "anonymous" };
  }
}

/** Like `subjectIn` for many projects, with one read for all of them. */
export async function subjectsIn(
  reader: Reader,
  identity: Identity,
): Promise<(project: ProjectName) => Subject> {
  const subject = await subjectIn(reader, identity, null);
  if (subject.type !== "user" || subject.admin || identity.type !== "user") return () => subject;
  const memberships = await withOwnPermissions(reader, await listRoles(reader, identity));
  const byProject = new Map<ProjectName, RoleGrant[]>();
  for (const each of memberships)
    byProject.set(each.project, [...(byProject.get(each.project) ?? []), each]);
  return (project) => ({ ...subject, grants: byProject.get(project) ?? [] });
}

export async function allowedRepositories(
  reader: Reader,
  identity: Identity,
  project: AskedProject,
  permission: ProjectPermission,
): Promise<RepositoryFilter> {
  return repositoriesFor(await subjectIn(reader, identity, project.name), project, permission);
}

/** Any authenticated account may list the catalog, which shows only what that account may pull. */
export function mayList(identity: Identity): boolean {
  if (onlyRepositoryOf(identity) !== null) return false;
  if (identity.type !== "token") return true;
  return grants(identity.access, "registry", { name: "catalog", actions: ["*"] });
}

/** Restricts a token's grants to the current permissions of its account. */
export async function withinPermissions(
  reader: Reader,
  person: Identity,
  access: readonly TokenAccess[],
): Promise<readonly TokenAccess[]> {
  if (isAdmin(person)) return access;
  const within: TokenAccess[] = [];
  for (const entry of access) {
    if (entry.type !== "repository") {
      within.push(entry);
      continue;
    }
    const name = projectOf(entry.name as RepositoryName);
    const [project, subject] = await Promise.all([
      name === null ? null : findProject(reader, name),
      subjectIn(reader, person, name),
    ]);
    const may = (action: string) =>
      mayUseRepository(subject, project, action as RepositoryAction, entry.name);
    within.push({ ...entry, actions: entry.actions.filter(may) });
  }
  return within;
}

/** Returns the subset of the scope that the identity is permitted. */
export async function grantedOf(
  store: Store,
  identity: Identity,
  scope: Scope,
): Promise<TokenAccess> {
  if (scope.type === "catalog") {
    return { type: "registry", name: "catalog", actions: ["*"] };
  }
  const { repository } = scope;
  const granted = await Promise.all(
    scope.actions.map((action) => mayUse(store, identity, { repository, actions: [action] })),
  );
  const actions = scope.actions.filter((_, index) => granted[index]);
  return { type: "repository", name: repository, actions };
}

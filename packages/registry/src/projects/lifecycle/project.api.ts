// Renders projects in Harbor's form.

import type { Snapshot } from "@sampan/kv/txn";
import {
  type Assignment,
  type ETagSource,
  findRoles,
  type Identity,
  projectIn,
  seenRepositories,
  subjectIn,
  withOwnPermissions,
} from "../../access/index.ts";
import {
  type ApiProject,
  apiAllowlist,
  idOfRole,
  isoTime,
  type Project,
  type RepositoryFilter,
  type RoleGrant,
} from "../../base/index.ts";
import { pageRepositories } from "../../content/index.ts";
import { apiRouting } from "../../remote/index.ts";

/** Includes the caller's role in each project. */
export async function apiProjects(
  reader: Snapshot,
  projects: readonly Project[],
  identity: Identity,
): Promise<ApiProject[]> {
  const names = projects.map(({ name }) => name);
  const isUser = identity.type === "user";
  const roles = isUser
    ? await withOwnPermissions(reader, await findRoles(reader, identity, names))
    : [];
  const caller = await subjectIn(reader, identity, null);
  const shown = projects.map(async (project): Promise<ApiProject> => {
    const grants = roles.filter((each) => each.project === project.name);
    const seen = seenRepositories(caller.type === "user" ? { ...caller, grants } : caller, project);
    return {
      ...projectBody(project),
      ...(await apiRouting(reader, project, identity)),
      repo_count: await countRepositories(reader, project, seen),
      ...roleBody(grants),
    };
  });
  return Promise.all(shown);
}

/** A project's ETag covers its settings, but not its content or the caller's role. */
export const projectETag: ETagSource = {
  fields: ["project_id", "metadata", "cve_allowlist", "mirror_host", "virtual_members"],
  async state(reader, { request }) {
    const project = projectIn(request);
    return { ...projectBody(project), ...(await apiRouting(reader, project, request.identity)) };
  },
};

function projectBody(project: Project): ApiProject {
  return {
    project_id: project.id,
    name: project.name,
    owner_id: project.ownerId,
    owner_name: project.owner,
    creation_time: isoTime(project.createdMs),
    update_time: isoTime(project.updatedMs),
    deleted: false,
    ...(project.registryId === undefined ? {} : { registry_id: project.registryId }),
    metadata: apiMetadata(project),
    cve_allowlist: apiAllowlist(project),
  };
}

/** Returns the stored metadata together with the visibility. */
export function apiMetadata({ metadata, public: isPublic, internal }: Project) {
  if (isPublic) return { ...metadata, public: "true" } as const;
  return {
    ...metadata,
    public: "false",
    ...(internal && ({ internal: "true" } as const)),
  } as const;
}

/** Shows the role with the most permissions. */
function roleBody(grants: readonly (Assignment & RoleGrant)[]) {
  const [id] = grants
    .toSorted((a, b) => b.permissions.size - a.permissions.size)
    .map(({ role }) => idOfRole(role));
  return id === undefined ? {} : { current_user_role_id: id, current_user_role_ids: [id] };
}

export async function countRepositories(
  reader: Snapshot,
  { name }: Project,
  repositories: RepositoryFilter,
): Promise<number> {
  const all = { projects: [{ name, repositories }], part: null, skip: 0, limit: 0 };
  return (await pageRepositories(reader, all)).total;
}

/** Returns the error message for deleting a project that is not empty. */
export function hasRepositories({ name }: Pick<Project, "name">): string {
  return `cannot delete project ${name}: it contains repositories; delete them first`;
}

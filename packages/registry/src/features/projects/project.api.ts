// Renders projects in Harbor's form.

import type { Snapshot } from "@sampan/kv/txn";
import type { Identity } from "../../auth/auth.ts";
import { pageRepositories } from "../../content/repositories/repositories.ts";
import { roleIds } from "../../core/rbac.ts";
import { isoTime } from "../../management/time.ts";
import type { ApiProject } from "../../schema/index.ts";
import { findRoles } from "../members/roles.store.ts";
import { apiAllowlist } from "./allowlist.api.ts";
import type { Project } from "./projects.store.ts";

/** Includes the caller's role in each project. */
export async function apiProjects(
  reader: Snapshot,
  projects: readonly Project[],
  identity: Identity,
): Promise<ApiProject[]> {
  const names = projects.map(({ name }) => name);
  const isUser = identity.type === "user";
  const roles = isUser ? await findRoles(reader, identity, names) : null;
  const shown = projects.map(async (project): Promise<ApiProject> => {
    const role = roles?.get(project.name);
    return {
      ...projectBody(project),
      repo_count: await countRepositories(reader, project),
      ...(role === undefined ? {} : roleBody(roleIds[role])),
    };
  });
  return Promise.all(shown);
}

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

/** Returns the stored metadata together with `public`. */
export function apiMetadata({ metadata, public: isPublic }: Project) {
  return { ...metadata, public: isPublic ? "true" : "false" } as const;
}

function roleBody(role: number) {
  return { current_user_role_id: role, current_user_role_ids: [role] };
}

export async function countRepositories(reader: Snapshot, { name }: Project): Promise<number> {
  const all = { projects: [name], part: null, skip: 0, limit: 0 };
  return (await pageRepositories(reader, all)).total;
}

/** Returns the error message for deleting a project that is not empty. */
export function hasRepositories({ name }: Pick<Project, "name">): string {
  return `cannot delete project ${name}: it contains repositories; delete them first`;
}

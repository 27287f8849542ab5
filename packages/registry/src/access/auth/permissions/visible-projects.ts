// Lists the projects that a caller may see. Most callers see few of many, so only public and internal
// projects and those with a role or grant for the caller are read.

import type { Reader } from "@sampan/kv/txn";
import {
  anyOf,
  findProjectNames,
  findProjects,
  listProjects,
  listPublicProjects,
  ofPublic,
  type Project,
  type ProjectName,
  type ProjectPermission,
  type RepositoryFilter,
  repositoriesFor,
  type Subject,
} from "../../../base/index.ts";
import { listRoles } from "../../members/roles.store.ts";
import type { Identity } from "../identity.ts";
import { subjectsIn } from "./permissions.ts";

const projectsTogether = 1_000;
/** The result is cut off at about this many projects. */
const visibleMax = 100_000;

export interface ReachableProject extends Project {
  readonly repositories: RepositoryFilter;
}

/** Returns the repositories that count in a project's totals and appear in lists across projects. */
export function seenRepositories(subject: Subject, project: Project): RepositoryFilter {
  const having = (permission: ProjectPermission) => repositoriesFor(subject, project, permission);
  const listed = anyOf([having("repository:list"), having("repository:pull")]);
  // As in Harbor, reading the project is enough for a robot.
  return listed.none && subject.type === "robot" ? having("project:read") : listed;
}

/**
 * Returns the projects in which the caller has any of the permissions, sorted by name. Whatever is shown
 * of a project's content must pass its `repositories`. With `among`, it reads no other projects.
 */
export async function reachableProjects(
  reader: Reader,
  identity: Identity,
  permissions: readonly ProjectPermission[],
  among?: readonly ProjectName[],
): Promise<ReachableProject[]> {
  const subjectOf = await subjectsIn(reader, identity);
  const reached = (project: Project) => {
    const subject = subjectOf(project.name);
    const repositories = anyOf(permissions.map((each) => repositoriesFor(subject, project, each)));
    return repositories.none ? [] : { ...project, repositories };
  };
  let candidates = among && new Set(among);
  const own = await ownProjects(reader, identity);
  if (own !== null) {
    const open = permissions.some((each) => ofPublic.has(each))
      ? await listPublicProjects(reader)
      : [];
    const possible = new Set([...own, ...open]);
    candidates = candidates?.intersection(possible) ?? possible;
  }
  if (candidates !== undefined) {
    const names = [...candidates].sort();
    return (await findProjects(reader, names.slice(0, visibleMax))).flatMap(reached);
  }
  const visible: ReachableProject[] = [];
  for (let after: string | null = null; visible.length < visibleMax;) {
    const page = await listProjects(reader, { after, limit: projectsTogether });
    visible.push(...page.projects.flatMap(reached));
    if (!page.more) break;
    after = page.projects.at(-1)?.name ?? null;
  }
  return visible;
}

/**
 * Returns the projects in which the caller has a role or grant, or null if it has one in all of
 * them.
 */
async function ownProjects(
  reader: Reader,
  identity: Identity,
): Promise<readonly ProjectName[] | null> {
  switch (identity.type) {
    case "anonymous":
    case "token":
      return [];
    case "user": {
      if (identity.admin || identity.limit?.admin === true) return null;
      return (await listRoles(reader, identity)).map(({ project }) => project);
    }
    case "robot": {
      const ids = identity.grants.flatMap((grant) =>
        grant.kind === "project" ? grant.project : [],
      );
      const numbers = ids.filter((id) => id !== "*");
      if (numbers.length < ids.length) return null;
      return [...(await findProjectNames(reader, numbers)).values()];
    }
  }
}

/**
 * Returns the projects visible to the caller, by name. A pull-only robot sees those it can pull.
 */
export async function seenProjects(
  reader: Reader,
  identity: Identity,
  among?: readonly ProjectName[],
): Promise<ReachableProject[]> {
  const subjectOf = await subjectsIn(reader, identity);
  const seen = await reachableProjects(
    reader,
    identity,
    ["project:read", "repository:pull"],
    among,
  );
  return seen.map((each) => ({
    ...each,
    repositories: seenRepositories(subjectOf(each.name), each),
  }));
}

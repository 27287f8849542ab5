// Statistics and the search across projects, both limited to what the caller may see.

import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  type Identity,
  isAdmin,
  listRoles,
  type ReachableProject,
  read,
  reply,
  route,
  seenProjects,
} from "../../access/index.ts";
import {
  type ApiSearch,
  type ApiSearchRepository,
  type ApiStatistic,
  isoTime,
  listPublicProjects,
  type Project,
  type ProjectName,
  pageProjects,
  projectOf,
  searchSchema,
  statisticSchema,
} from "../../base/index.ts";
import { countArtifacts, pageRepositories, pageRepositoryNames } from "../../content/index.ts";
import { apiProjects } from "../../projects/index.ts";
import type { StorageTotal } from "../storage/storage-total.api.ts";

const searchQuery = {
  type: "object",
  required: ["q"],
  properties: { q: { type: "string", maxLength: 255 } },
} as const;

export interface OverviewDeps {
  readonly storageTotal: StorageTotal;
}

/** An older total of the storage usage is returned with its time. */
const currentMsMax = 5_000;

export const overviewRoutes = [
  route({
    operation: "getStatistic",
    method: "GET",
    path: "/api/v2.0/statistics",
    access: "user",
    schema: { reply: statisticSchema },
    handle: statistics,
  }),
  route({
    operation: "search",
    method: "GET",
    path: "/api/v2.0/search",
    access: "anyone",
    schema: { query: searchQuery, reply: searchSchema },
    handle: (context, { identity, query }) =>
      read(context, async (reader) => reply(200, await search(reader, identity, query.q))),
  }),
];

async function statistics(
  context: Context,
  { identity }: ApiRequest,
  { storageTotal }: OverviewDeps,
): Promise<ApiReply<ApiStatistic>> {
  if (!isAdmin(identity)) return reply(200, await read(context, (at) => countSeen(at, identity)));
  const storage = await storageTotal.read();
  const summedMs = Math.round(context.env.clock.now() - storage.ageMs);
  return reply(200, {
    ...(await read(context, (reader) => countAll(reader, identity))),
    total_storage_consumption: storage.bytes,
    ...(storage.ageMs > currentMsMax && { sampan_storage_time: isoTime(summedMs) }),
  });
}

/** Reads no private project, because the store counts all and the rest are private. */
async function countAll(reader: Snapshot, admin: Identity) {
  const [listed, projects, repositories] = await Promise.all([
    listPublicProjects(reader).then((names) => seenProjects(reader, admin, names)),
    pageProjects(reader, { part: null, skip: 0, limit: 0 }),
    countIn(reader, null),
  ]);
  const open = listed.filter((project) => project.public);
  const openRepositories = await countIn(reader, open);
  return {
    public_project_count: open.length,
    public_repo_count: openRepositories,
    private_project_count: projects.total - open.length,
    private_repo_count: repositories - openRepositories,
    total_project_count: projects.total,
    total_repo_count: repositories,
  };
}

/** A private project counts only for its members. The totals are for administrators. */
async function countSeen(reader: Snapshot, identity: Identity): Promise<ApiStatistic> {
  const seen = await seenProjects(reader, identity);
  const roles = identity.type === "user" ? await listRoles(reader, identity) : [];
  const own = new Set(roles.map(({ project }) => project));
  const open = seen.filter((project) => project.public);
  const closed = seen.filter((project) => !project.public && own.has(project.name));
  return {
    public_project_count: open.length,
    public_repo_count: await countIn(reader, open),
    private_project_count: closed.length,
    private_repo_count: await countIn(reader, closed),
    total_project_count: 0,
    total_repo_count: 0,
    total_storage_consumption: 0,
  };
}

/** Counts the repositories of the projects, or of all projects if `projects` is null. */
async function countIn(
  reader: Snapshot,
  projects: readonly ReachableProject[] | null,
): Promise<number> {
  const count = { projects, part: null, skip: 0, limit: 0 };
  return (await pageRepositories(reader, count)).total;
}

/** Results per kind. A client that reaches the limit must narrow its search. */
const foundMax = 1_000;

async function search(reader: Snapshot, identity: Identity, part: string): Promise<ApiSearch> {
  const page = { part, skip: 0, limit: foundMax };
  // For an administrator, the store searches the names, and only the matches are read.
  const seen = isAdmin(identity) ? null : await seenProjects(reader, identity);
  const [candidates, { names }] = await Promise.all([
    seen ?? pageProjects(reader, page).then(({ projects }) => projects),
    pageRepositoryNames(reader, { projects: seen, ...page }),
  ]);
  const found = candidates.filter(({ name }) => name.includes(part)).slice(0, foundMax);
  const parents = names.flatMap((name) => projectOf(name) ?? []);
  const projects = seen ?? (await seenProjects(reader, identity, parents));
  const byName = new Map(projects.map((project) => [project.name, project]));
  return {
    project: await apiProjects(reader, found, identity),
    repository: (await Promise.all(names.map((name) => apiFound(reader, name, byName)))).flat(),
  };
}

async function apiFound(
  reader: Snapshot,
  name: RepositoryName,
  projects: ReadonlyMap<ProjectName, Project>,
): Promise<ApiSearchRepository[]> {
  const projectName = projectOf(name);
  const project = projectName === null ? undefined : projects.get(projectName);
  if (project === undefined) return [];
  return [
    {
      repository_name: name,
      project_name: project.name,
      project_id: project.id,
      project_public: project.public,
      ...(project.internal && { project_internal: true }),
      artifact_count: await countArtifacts(reader, name),
    },
  ];
}

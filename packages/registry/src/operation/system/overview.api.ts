// Statistics and the search across projects, both limited to what the caller may see.

import type { Snapshot } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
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
  type Project,
  type ProjectName,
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
    async handle(context, request) {
      const { identity, query } = request;
      return read(context, async (reader) => {
        const seen = await seenProjects(reader, identity);
        const projects = seen.filter(({ name }) => name.includes(query.q)).slice(0, foundMax);
        const body: ApiSearch = {
          project: await apiProjects(reader, projects, identity),
          repository: await findRepositories(reader, seen, request),
        };
        return reply(200, body);
      });
    },
  }),
];

async function statistics(
  context: Context,
  { identity }: ApiRequest,
  { storageTotal }: OverviewDeps,
): Promise<ApiReply<ApiStatistic>> {
  const admin = isAdmin(identity);
  const storage = admin ? await storageTotal.read() : { bytes: 0, ageMs: 0 };
  const summedMs = Math.round(context.env.clock.now() - storage.ageMs);
  return read(context, async (reader) => {
    const seen = await seenProjects(reader, identity);
    const open = seen.filter((project) => project.public);
    const closed = await closedOf(reader, seen, identity);
    const openRepositories = await countIn(reader, open);
    const closedRepositories = admin
      ? (await countIn(reader, null)) - openRepositories
      : await countIn(reader, closed);
    const body: ApiStatistic = {
      public_project_count: open.length,
      public_repo_count: openRepositories,
      private_project_count: closed.length,
      private_repo_count: closedRepositories,
      total_project_count: admin ? seen.length : 0,
      total_repo_count: admin ? openRepositories + closedRepositories : 0,
      total_storage_consumption: storage.bytes,
      ...(storage.ageMs > currentMsMax && { sampan_storage_time: isoTime(summedMs) }),
    };
    return reply(200, body);
  });
}

/**
 * Returns all private projects for an administrator, and otherwise those the user is a member of.
 */
async function closedOf(
  reader: Snapshot,
  seen: readonly ReachableProject[],
  identity: Identity,
): Promise<readonly ReachableProject[]> {
  const closed = seen.filter((project) => !project.public);
  if (isAdmin(identity)) return closed;
  if (identity.type !== "user") return [];
  const own = new Set((await listRoles(reader, identity)).map(({ project }) => project));
  return closed.filter(({ name }) => own.has(name));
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

async function findRepositories(
  reader: Snapshot,
  seen: readonly ReachableProject[],
  { identity, query }: ApiRequest<unknown, XStatic<typeof searchQuery>>,
): Promise<ApiSearchRepository[]> {
  if (seen.length === 0) return [];
  const { names } = await pageRepositoryNames(reader, {
    projects: isAdmin(identity) ? null : seen,
    part: query.q,
    skip: 0,
    limit: foundMax,
  });
  const byName = new Map(seen.map((project) => [project.name, project]));
  const shown = names.map((name) => apiFound(reader, name, byName));
  return (await Promise.all(shown)).flat();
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

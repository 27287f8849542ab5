// The repository routes. Lists cover one project, or all projects that the caller may see.

import type { Snapshot } from "@sampan/kv/txn";
import {
  type ApiReply,
  type ApiRequest,
  type Audit,
  actorOf,
  type Context,
  commitFailed,
  deleteIfCount,
  failed,
  type Identity,
  isAdmin,
  jsonList,
  jsonTexts,
  type ListReply,
  listed,
  numberOf,
  type PageQuery,
  pagedReply,
  pageQuery,
  projectIn,
  projectParams,
  type ReachableProject,
  type ReadState,
  reachedIn,
  read,
  reply,
  route,
  seenProjects,
  tagImmutable,
} from "../../../access/index.ts";
import {
  type ApiPurged,
  type ApiRepository,
  arrayOf,
  isoTime,
  purgedSchema,
  repositorySchema,
  repositoryUpdateSchema,
} from "../../../base/index.ts";
import { countPushes } from "../../manifests/push-times.ts";
import { startRepositoryDeletion } from "../../repositories/repository-deletions.job.ts";
import { pathOf } from "../../trash/entries/keys.store.ts";
import {
  blobsIn,
  denyPermanent,
  type PermanentQuery,
  permanentQuery,
  purgeReply,
} from "../../trash/entries/permanent.api.ts";
import type { RepositoryParams } from "../path-params.api.ts";
import {
  repositoriesPath,
  repositoryIn,
  repositoryParams,
  repositoryPath,
  resolveRepository,
} from "../path-params.api.ts";
import { readDescriptions, setDescription } from "./repository-descriptions.store.ts";
import {
  type ListedRepository,
  projectIdsOf,
  repositoriesOf,
  withCounts,
} from "./repository-listing.api.ts";
import { type SizeSortDeps, sizeFields, sizeSortOf } from "./size-sort.api.ts";

const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: pageQuery,
} as const;

const deletionQuery = {
  type: "object",
  properties: { ...permanentQuery.properties, artifact_count: { type: "integer", minimum: 0 } },
} as const;

const state: ReadState = async (reader, { request }) => {
  const name = repositoryIn(projectIn(request), (request.params as RepositoryParams).repository);
  if (name === null) return null;
  const [description] = await readDescriptions(reader, [name]);
  return { description: description || undefined };
};
const audit: Audit = { resource: "repository", state };

export const repositoryRoutes = [
  route({
    operation: "listRepositories",
    method: "GET",
    path: repositoriesPath,
    access: { project: "repository:list", filtered: true },
    schema: { params: projectParams, query: listQuery, reply: arrayOf(repositorySchema) },
    handle: async (context, request, deps: SizeSortDeps) =>
      read(context, (reader) => answer(reader, [reachedIn(request)], request, deps)),
  }),
  route({
    operation: "listAllRepositories",
    method: "GET",
    path: "/api/v2.0/repositories",
    access: "anyone",
    schema: { query: listQuery, reply: arrayOf(repositorySchema) },
    handle: async (context, request, deps: SizeSortDeps) =>
      read(context, async (reader) => {
        const projects = await projectsSeen(reader, request.identity);
        return answer(reader, projects, request, deps);
      }),
  }),
  route({
    operation: "getRepository",
    method: "GET",
    path: repositoryPath,
    access: { project: "repository:read" },
    etag: { fields: ["description"], state },
    schema: { params: repositoryParams, reply: repositorySchema },
    handle: async (context, request) =>
      read(context, async (reader) => {
        const resolved = await resolveRepository(reader, request);
        if (!resolved.ok) return resolved.error;
        const [shown = null] = await apiRepositories(reader, [resolved.value.repository]);
        return reply(200, shown);
      }),
  }),
  route({
    operation: "updateRepository",
    method: "PUT",
    path: repositoryPath,
    access: { project: "repository:update" },
    audit,
    schema: { params: repositoryParams, body: repositoryUpdateSchema },
    async handle(context, request) {
      const resolved = await read(context, (reader) => resolveRepository(reader, request));
      if (!resolved.ok) return resolved.error;
      const { name } = resolved.value.repository;
      const changed = await setDescription(context.store, {
        repository: name,
        text: request.body.description ?? "",
        actor: actorOf(request.identity),
        nowMs: context.env.clock.now(),
      });
      if (changed.ok) return reply(200, null);
      if (changed.error.code !== "repository-unknown") return commitFailed(changed.error);
      return failed("not-found", `repository ${name} not found`);
    },
  }),
  route({
    operation: "deleteRepository",
    method: "DELETE",
    path: repositoryPath,
    access: { project: "repository:delete" },
    audit,
    schema: { params: repositoryParams, query: deletionQuery, reply: purgedSchema },
    handle(context, request) {
      const name = repositoryIn(projectIn(request), request.params.repository);
      const count = async (reader: Snapshot) =>
        name === null ? 0 : (await countPushes(reader, name)).count;
      const shown = { expected: request.query.artifact_count, what: "artifacts", count };
      return deleteIfCount(context, shown, (checked) => remove(checked, request));
    },
  }),
];

/** Returns the projects that the caller may see, or null if the caller may see all. */
export async function projectsSeen(
  reader: Snapshot,
  identity: Identity,
): Promise<readonly ReachableProject[] | null> {
  return isAdmin(identity) ? null : await seenProjects(reader, identity);
}

async function answer(
  reader: Snapshot,
  projects: readonly ReachableProject[] | null,
  request: ApiRequest<unknown, PageQuery>,
  deps: SizeSortDeps,
): Promise<ListReply<ApiRepository>> {
  const { url, query } = request;
  const sizes = sizeSortOf(reader, projects, request, deps);
  const page = await listed(repositoriesOf(reader, projects, sizes), query);
  if (!page.ok) return page.error;
  const { items, total } = page.value;
  const body = await jsonList(request, items, async (batch) =>
    jsonTexts(await apiRepositories(reader, batch)),
  );
  return pagedReply(url, query, { total, body });
}

async function apiRepositories(
  reader: Snapshot,
  repositories: readonly ListedRepository[],
): Promise<ApiRepository[]> {
  const names = repositories.map(({ name }) => name);
  const [counted, projectIds, descriptions] = await Promise.all([
    withCounts(reader, repositories, new Set(["pull_count", "artifact_count", "update_time"])),
    projectIdsOf(reader, repositories),
    readDescriptions(reader, names),
  ]);
  return counted.map(({ name, createdMs, updatedMs, artifactCount, pullCount }, index) => {
    const description = descriptions[index] ?? "";
    return {
      id: numberOf(name),
      project_id: projectIds[index] ?? 0,
      name,
      ...(description === "" ? {} : { description }),
      artifact_count: artifactCount,
      pull_count: pullCount,
      creation_time: isoTime(createdMs),
      update_time: isoTime(updatedMs),
      ...sizeFields(repositories[index]?.size),
    };
  });
}

async function remove(
  context: Context,
  request: ApiRequest<RepositoryParams, PermanentQuery>,
): Promise<ApiReply<ApiPurged>> {
  const denied = await denyPermanent(context, request);
  if (denied !== null) return denied;
  const isPermanent = request.query.permanent === true;
  const resolved = await read(context, (reader) => resolveRepository(reader, request));
  if (!resolved.ok) {
    const name = repositoryIn(projectIn(request), request.params.repository);
    if (!isPermanent || name === null) return resolved.error;
    return purgeReply(context, request, { path: pathOf(name) }, { ifNone: resolved.error });
  }
  const repository = resolved.value.repository.name;
  const blobs = isPermanent ? await read(context, (reader) => blobsIn(reader, repository)) : [];
  const deleted = await startRepositoryDeletion(context.env, context.store, {
    repository,
    isPermanent,
    actor: actorOf(request.identity),
    nowMs: context.env.clock.now(),
  });
  if (deleted.ok && isPermanent)
    return purgeReply(context, request, { path: pathOf(repository) }, { blobs });
  if (deleted.ok) return reply(200, null);
  switch (deleted.error.code) {
    case "repository-unknown":
      return failed("not-found", `repository ${resolved.value.repository.name} not found`);
    case "tag-immutable":
      return tagImmutable(deleted.error.tag, "deleted");
    default:
      return commitFailed(deleted.error);
  }
}

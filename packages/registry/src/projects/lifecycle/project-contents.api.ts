// The request that deletes a project and, with `recursive=true`, its repositories.

import type { Snapshot } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  allowedRepositories,
  type Context,
  commitFailed,
  deleteIfCount,
  failed,
  projectIn,
  reachedIn,
  read,
  reply,
} from "../../access/index.ts";
import type { ApiPurged } from "../../base/index.ts";
import {
  blobsIn,
  checkedBlobsMax,
  filteredNames,
  findImmutable,
  permanentQuery,
  projectDeletions,
  purgeEntries,
  readImmutableTags,
} from "../../content/index.ts";
import { apiProjects, hasRepositories } from "./project.api.ts";
import { deleteProject } from "./project-removal.store.ts";

export const recursiveQuery = {
  type: "object",
  properties: { recursive: { type: "boolean" } },
} as const;
export const deletionQuery = {
  type: "object",
  properties: {
    ...permanentQuery.properties,
    ...recursiveQuery.properties,
    repo_count: { type: "integer", minimum: 0 },
  },
} as const;
export type DeletionRequest = ApiRequest<unknown, XStatic<typeof deletionQuery>>;

/** Returns why the caller cannot delete all repositories of the project, or null. */
export async function findObstacle(reader: Snapshot, request: ApiRequest) {
  const project = reachedIn(request);
  if ((await projectDeletions.get(reader, project.name))?.isChecked) return null;
  const { all } = await allowedRepositories(reader, request.identity, project, "repository:delete");
  for await (const repository of filteredNames(reader, project)) {
    if (!all)
      return {
        code: "forbidden",
        message: `you lack the permission repository:delete in project ${project.name}`,
      } as const;
    const found = await findImmutable(
      reader,
      { repository, digest: null },
      await readImmutableTags(reader, repository),
    );
    if (found !== null)
      return {
        code: "precondition",
        message: `the tag ${repository}:${found.tag} is immutable`,
      } as const;
  }
  return null;
}

export function removeProject(
  context: Context,
  request: DeletionRequest,
): Promise<ApiReply<ApiPurged>> {
  const count = async (reader: Snapshot) =>
    (await apiProjects(reader, [projectIn(request)], request.identity))[0]?.repo_count ?? 0;
  const shown = { expected: request.query.repo_count, what: "repositories", count };
  return deleteIfCount(context, shown, (checked) => remove(checked, request));
}

async function remove(context: Context, request: DeletionRequest): Promise<ApiReply<ApiPurged>> {
  const { env, store } = context;
  const project = projectIn(request);
  const { id, name } = project;
  const { recursive = false, permanent: isPermanent = false } = request.query;
  const refused = recursive ? await refusal(context, request) : null;
  if (refused !== null) return refused;
  const { all } = await read(context, (reader) =>
    allowedRepositories(reader, request.identity, project, "repository:delete"),
  );
  const isRecursive = recursive && all;
  const actor = actorOf(request.identity);
  const blobs =
    isPermanent && isRecursive ? await read(context, (reader) => blobsOf(reader, request)) : [];
  let report: ApiPurged | null = null;
  const purge = async () => {
    const by = { project: name, actor, nowMs: env.clock.now(), blobs, isNew: true };
    const purged = await purgeEntries(store, { projectId: id }, by);
    if (purged.ok) report ??= purged.value;
    return purged;
  };
  const deletion = { name, id, actor, isRecursive, isPermanent };
  const removed = await deleteProject(env, store, {
    ...deletion,
    ...(isPermanent && { onEmptied: purge }),
  });
  // Another registry has finished the deletion, and the report is still due.
  if (removed.ok && isPermanent && report === null) await purge();
  if (removed.ok) return reply(200, report);
  const { error } = removed;
  if (error.code === "project-unknown") return failed("not-found", `project ${name} not found`);
  if (error.code === "project-not-empty") {
    const late = recursive ? await refusal(context, request) : null;
    return late ?? failed("precondition", hasRepositories(project));
  }
  const isPending = (await read(context, (reader) => projectDeletions.get(reader, name))) !== null;
  if (error.code === "read-only") {
    const rest = isPending ? "; the deletion continues when that ends" : "";
    return failed(
      "denied",
      `cannot delete project ${name}: the registry is in read-only mode${rest}`,
    );
  }
  if (!isPending) return commitFailed(error);
  const message = `project ${name} refuses pushes, and the registry will finish its deletion`;
  return failed("unavailable", message, { "Retry-After": "1" });
}

async function refusal(context: Context, request: ApiRequest): Promise<ApiReply | null> {
  const obstacle = await read(context, (reader) => findObstacle(reader, request));
  return obstacle && failed(obstacle.code, `${obstacle.message}, so nothing was deleted`);
}

/** Returns what the report of a permanent deletion checks. */
async function blobsOf(reader: Snapshot, request: ApiRequest): Promise<Set<Digest>> {
  const blobs = new Set<Digest>();
  for await (const repository of filteredNames(reader, reachedIn(request))) {
    if (blobs.size > checkedBlobsMax) break;
    for (const blob of await blobsIn(reader, repository)) blobs.add(blob);
  }
  return blobs;
}

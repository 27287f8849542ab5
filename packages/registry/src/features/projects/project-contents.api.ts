// What `recursive=true` adds to the deletion of a project: its repositories are deleted first.

import type { Snapshot } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import { actorOf } from "../../auth/identity.ts";
import { allowedRepositories } from "../../auth/permissions.ts";
import { filteredNames } from "../../content/repositories/repositories.ts";
import { commitFailed, failed } from "../../management/failure.ts";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  projectIn,
  reachedIn,
  read,
} from "../../management/route.ts";
import type { ApiErrors } from "../../schema/index.ts";
import { isReadOnly } from "../configuration/configuration.store.ts";
import { findImmutable, readImmutableTags } from "../immutability/immutable-tags.store.ts";
import { blobsIn, permanentQuery } from "../trash/entries/permanent.api.ts";
import { checkedBlobsMax } from "../trash/entries/purge.store.ts";
import { readTrashPeriod } from "../trash/period/period.store.ts";
import { condemnRepository } from "./project-removal.store.ts";
import { findProject } from "./projects.store.ts";

export const recursiveQuery = {
  type: "object",
  properties: { recursive: { type: "boolean" } },
} as const;
export const deletionQuery = {
  type: "object",
  properties: { ...permanentQuery.properties, ...recursiveQuery.properties },
} as const;
export type DeletionRequest = ApiRequest<unknown, XStatic<typeof deletionQuery>>;

/** Returns why the caller cannot delete all repositories of the project, or null. */
export async function findObstacle(reader: Snapshot, request: ApiRequest) {
  const project = reachedIn(request);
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

/** Every pull may add a repository to a proxy cache. In another project, a new push is kept. */
const cachePassesMax = 5;

interface Progress {
  repositories: number;
  /** What the report of a permanent deletion checks. */
  readonly blobs: Set<Digest>;
}

/** Deletes the repositories, then calls `deleteEmpty`. A failure states what is already gone. */
export async function deleteWithContents(
  context: Context,
  request: DeletionRequest,
  deleteEmpty: (blobs: Iterable<Digest>) => Promise<ApiReply>,
): Promise<ApiReply> {
  const project = projectIn(request);
  const done: Progress = { repositories: 0, blobs: new Set() };
  for (let pass = 1; ; pass += 1) {
    const failure = await read(context, (reader) =>
      deleteRepositories(context, reader, request, done),
    );
    const answer = failure ?? (await deleteEmpty(done.blobs));
    if (answer.status === 200) return answer;
    const isRefilled = failure === null && answer.status === 412;
    if (isRefilled && project.registryId !== undefined && pass < cachePassesMax) continue;
    const { periodMs } = await read(context, (reader) => readTrashPeriod(reader, project));
    const undo =
      periodMs > 0 && !request.query.permanent
        ? ", or restore them from the project's recycle bin"
        : "";
    const gone = `; repositories already deleted: ${done.repositories}. Repeat the deletion${undo}`;
    const outcome =
      done.repositories > 0 ? gone : answer.status < 500 ? ", so nothing was deleted" : "";
    const errors = (answer.body as ApiErrors).errors.map(({ code, message }) => ({
      code,
      message:
        (isRefilled ? `project ${project.name} received new content meanwhile` : message) + outcome,
    }));
    return { ...answer, body: { errors } };
  }
}

/** Deletes the repositories in the snapshot, after checking all of them. Returns the failure, or null. */
async function deleteRepositories(
  context: Context,
  reader: Snapshot,
  request: DeletionRequest,
  done: Progress,
): Promise<ApiReply | null> {
  const { env, store } = context;
  const { id, name } = projectIn(request);
  const isPermanent = request.query.permanent === true;
  const obstacle = await findObstacle(reader, request);
  if (obstacle !== null) return failed(obstacle.code, obstacle.message);
  for await (const repository of filteredNames(reader, reachedIn(request))) {
    if (await isReadOnly(store)) return failed("denied", "the registry is in read-only mode");
    // Another request may have deleted the project, and a new one may have its name.
    if ((await read(context, (now) => findProject(now, name)))?.id !== id)
      return failed("not-found", `project ${name} not found`);
    if (isPermanent && done.blobs.size <= checkedBlobsMax) {
      for (const blob of await blobsIn(reader, repository)) done.blobs.add(blob);
    }
    const by = { actor: actorOf(request.identity), nowMs: env.clock.now() };
    const deleted = await condemnRepository(store, { repository, isPermanent, ...by });
    if (deleted.ok) done.repositories += 1;
    else if (deleted.error.code === "tag-immutable")
      return failed(
        "precondition",
        `the tag ${repository}:${deleted.error.tag} has become immutable`,
      );
    else if (deleted.error.code !== "repository-unknown") return commitFailed(deleted.error);
  }
  return null;
}

// What `recursive=true` adds to the deletion of a project: its repositories are deleted first.

import { err, ok, type Result } from "@sampan/env";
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
import { isReadOnly } from "../configuration/configuration.store.ts";
import { findImmutable, readImmutableTags } from "../immutability/immutable-tags.store.ts";
import { blobsIn, permanentQuery } from "../trash/entries/permanent.api.ts";
import { checkedBlobsMax } from "../trash/entries/purge.store.ts";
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

/**
 * Deletes the repositories that exist now, after checking all of them. For a permanent deletion, returns
 * the blobs that its report checks.
 */
export function deleteContents(
  context: Context,
  request: DeletionRequest,
): Promise<Result<Digest[], ApiReply>> {
  const { env, store } = context;
  const { id, name } = projectIn(request);
  const isPermanent = request.query.permanent === true;
  const stopped = (reason: string) =>
    err(failed("precondition", `stopped deleting the repositories of ${name}: ${reason}`));
  return read(context, async (reader) => {
    const obstacle = await findObstacle(reader, request);
    if (obstacle !== null)
      return err(failed(obstacle.code, `${obstacle.message}, so nothing was deleted`));
    const blobs = new Set<Digest>();
    for await (const repository of filteredNames(reader, reachedIn(request))) {
      if (await isReadOnly(store)) return stopped("the registry is in read-only mode");
      // Another request may have deleted the project, and a new one may have its name.
      if ((await read(context, (now) => findProject(now, name)))?.id !== id)
        return stopped("the project was deleted");
      if (isPermanent && blobs.size <= checkedBlobsMax) {
        for (const blob of await blobsIn(reader, repository)) blobs.add(blob);
      }
      const by = { actor: actorOf(request.identity), nowMs: env.clock.now() };
      const deleted = await condemnRepository(store, { repository, isPermanent, ...by });
      if (deleted.ok || deleted.error.code === "repository-unknown") continue;
      if (deleted.error.code !== "tag-immutable") return err(commitFailed(deleted.error));
      return stopped(`the tag ${repository}:${deleted.error.tag} has become immutable`);
    }
    return ok([...blobs]);
  });
}

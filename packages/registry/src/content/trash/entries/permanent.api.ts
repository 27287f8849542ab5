// What `permanent=true` adds to the deletion of an artifact, a repository or a project.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  authorize,
  type Context,
  commitFailed,
  failed,
  projectIn,
  reply,
  withCode,
} from "../../../access/index.ts";
import { type ApiPurged, isUnreadable, withSnapshot } from "../../../base/index.ts";
import { resumeDeletion } from "../../artifacts/deletion/artifact-removal.store.ts";
import { listPendingDeletions } from "../../artifacts/deletion/pending-deletions.store.ts";
import { blobLinks } from "../../references.ts";
import { finishDeletion, finishProjectDeletions } from "../../repositories/repository-removal.ts";
import { isOutdated, type Mark } from "./marks.store.ts";
import { checkedBlobsMax, type Purge, purgeEntries } from "./purge.store.ts";
import { repositoryOf } from "./records.store.ts";
import type { EntryFilter } from "./search.store.ts";

export const permanentQuery = {
  type: "object",
  properties: { permanent: { type: "boolean" } },
} as const;
export type PermanentQuery = XStatic<typeof permanentQuery>;

/** Among the roles, only a project administrator has this permission. */
export const purgeAccess = { project: "project:delete" } as const;

/** Returns the denial if the request is for a permanent deletion that the caller may not make. */
export async function denyPermanent(
  context: Context,
  request: ApiRequest<unknown, PermanentQuery>,
): Promise<ApiReply | null> {
  if (request.query.permanent !== true) return null;
  const { id, name } = projectIn(request);
  const asked = { identity: request.identity, project: id, isName: false };
  if ((await authorize(context, purgeAccess, asked)).ok) return null;
  return failed("forbidden", `only an administrator of project ${name} can delete permanently`);
}

const pendingMax = 256;

interface PurgeOptions extends Pick<Purge, "blobs" | "manifests"> {
  /** The response if no entry matches. */
  readonly ifNone?: ApiReply;
  /** Later entries stay. */
  readonly mark?: Mark | undefined;
}

export async function purgeReply(
  { env, store }: Context,
  request: ApiRequest,
  filter: Omit<EntryFilter, "projectId">,
  { ifNone, mark, ...deleted }: PurgeOptions = {},
): Promise<ApiReply<ApiPurged>> {
  const project = projectIn(request);
  const { id: projectId, name } = project;
  const { path } = filter;
  // A deletion that is still running would add entries after the purge.
  const finished = await (path === undefined
    ? finishProjectDeletions(store, name)
    : finishDeletion(store, repositoryOf(project, { projectId, path })));
  if (!finished.ok) return commitFailed(finished.error);
  for (const pending of await withSnapshot(store, (at) => listPendingDeletions(at, pendingMax))) {
    if (!pending.repository.startsWith(`${name}/`)) continue;
    const resumed = await resumeDeletion(store, pending).catch((error: unknown) => {
      if (!isUnreadable(error)) throw error;
    });
    if (resumed?.ok === false) return commitFailed(resumed.error);
  }
  if (mark && (await withSnapshot(store, (at) => isOutdated(at, projectId, mark)))) {
    const message = "the recycle bin has changed since it was read, so nothing was purged";
    return withCode("record-changed", failed("precondition", message));
  }
  const purge = {
    project: name,
    actor: actorOf(request.identity),
    nowMs: env.clock.now(),
    isNew: true,
    ...deleted,
  };
  const purged = await purgeEntries(store, { ...filter, projectId, untilTs: mark?.untilTs }, purge);
  if (!purged.ok) return commitFailed(purged.error);
  return purged.value.entries === 0 && ifNone !== undefined ? ifNone : reply(200, purged.value);
}

/** Returns as many of the repository's blobs as a report needs. */
export async function blobsIn(reader: Reader, repository: RepositoryName): Promise<Digest[]> {
  const options = { limit: checkedBlobsMax + 1 };
  const links = await blobLinks.scanIds(reader, blobLinks.range({ repository }), options);
  return links.map(({ digest }) => digest);
}

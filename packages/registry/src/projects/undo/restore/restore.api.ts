// Restores one entry of the recycle bin.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import {
  parseReference,
  parseRepositoryName,
  type RepositoryName,
  type Tag,
} from "@sampan/oci/model";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  failed,
  type Identity,
  projectIn,
  projectParams,
  type ReachableProject,
  reachedIn,
  read,
  reply,
  route,
  subjectIn,
} from "../../../access/index.ts";
import {
  type ApiEntryRestore,
  type ApiRestored,
  entryRestoreSchema,
  mayUseRepository,
  type Project,
  projectOf,
  restoredSchema,
} from "../../../base/index.ts";
import {
  completeDigest,
  entriesOf,
  findEntry,
  findNewestEntry,
  finishProjectDeletions,
  pathOf,
  readTagState,
  repositoryOf,
  type TrashEntry,
} from "../../../content/index.ts";
import { describeFailure } from "./failure.ts";
import type { Restorer } from "./restoration.store.ts";

export type RestoreDeps = Pick<Restorer, "artifactContent">;

export const restoreRoutes = [
  route({
    operation: "sampanRestoreTrashEntry",
    method: "POST",
    path: "/api/v2.0/projects/:project/trash/restore",
    access: { project: "repository:push", filtered: true },
    audit: "artifact",
    schema: { params: projectParams, body: entryRestoreSchema, reply: restoredSchema },
    handle: restore,
  }),
];

async function restore(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiEntryRestore>,
  { artifactContent }: RestoreDeps,
): Promise<ApiReply<ApiRestored>> {
  const { env, store } = context;
  const project = projectIn(request);
  // A repository that is being deleted has not written all its entries yet.
  const emptied = await finishProjectDeletions(store, project.name);
  if (!emptied.ok) return commitFailed(emptied.error);
  const found = await read(context, (reader) =>
    findAsked(reader, reachedIn(request), request.body),
  );
  if (!found.ok) return found.error;
  const { entry, tag } = found.value;
  const of = { repository: repositoryOf(project, entry), digest: entry.digest };
  const overwrite = request.body.overwrite === true && (tag ?? true);
  const { restoreArtifact } = await import("./artifact.ts");
  const { replicationWarning, restoreWarnings } = await import("./warnings.ts");
  const { identity } = request;
  const mayDelete = await mayDeleteIn(context, identity, project, of.repository);
  const restored = await restoreArtifact(
    {
      env,
      store,
      artifactContent,
      actor: actorOf(identity),
      cause: { type: "restore" },
      mayDelete,
    },
    { ...of, project, entryId: entry.id, overwrite },
  );
  if (!restored.ok) {
    const { kind, message } = describeFailure(restored.error);
    return failed(kind, `cannot restore ${of.repository}@${of.digest}: ${message}`);
  }
  const { tags, conflicts, isRevived, lacksWithdrawn } = restored.value;
  const what = {
    ...of,
    nowMs: env.clock.now(),
    isRevived,
    lacksWithdrawn,
    hasUntagged: isRevived && tags.length === 0,
  };
  const warnings = await read(context, (reader) => restoreWarnings(reader, project, what));
  if (entry.cause.type === "replication") warnings.push(replicationWarning);
  return reply(200, { ...of, tags, conflicts, warnings } satisfies ApiRestored);
}

/** Without `repository`, the permission must hold in the whole project. */
export async function mayDeleteIn(
  context: Context,
  identity: Identity,
  project: Project,
  repository?: string,
): Promise<boolean> {
  const subject = await read(context, (reader) => subjectIn(reader, identity, project.name));
  return mayUseRepository(subject, project, "delete", repository);
}

/** `tag` is set if the request named the entry by a tag. */
type Found = Result<{ readonly entry: TrashEntry; readonly tag?: Tag }, ApiReply>;

async function findAsked(
  reader: Reader,
  project: ReachableProject,
  asked: ApiEntryRestore,
): Promise<Found> {
  const { id, reference = "" } = asked;
  if ((id === undefined) === (reference === ""))
    return err(failed("bad-request", "give either id or reference"));
  const missing = (what: string) =>
    err(failed("not-found", `the recycle bin of ${project.name} has no ${what}`));
  if (id !== undefined) {
    const entry = await findEntry(reader, { projectId: project.id, id });
    return entry === null || !project.repositories.hasPath(entry.path)
      ? missing(`entry ${id}`)
      : ok({ entry });
  }
  const named = repositoryNamed(asked.repository, project);
  if (!named.ok) return named;
  const repository = named.value;
  const scope = {
    projectId: project.id,
    repositories: project.repositories,
    path: repository === null ? undefined : pathOf(repository),
  };
  const parsed = parseReference(reference);
  const tag =
    repository !== null && parsed.ok && parsed.value.type === "tag" ? parsed.value.tag : null;
  const tagged = tag === null ? null : await findNewestEntry(reader, { ...scope, tag });
  if (tagged !== null && tag !== null && repository !== null) {
    const current = (await readTagState(reader, { repository, tag }))?.digest ?? tagged.digest;
    if (current === tagged.digest || asked.overwrite === true) return ok({ entry: tagged, tag });
    const message =
      `cannot restore ${repository}:${tag}: the tag now points at ${current}; ` +
      `overwrite it, or restore ${tagged.digest} by its digest`;
    return err(failed("conflict", message));
  }

  const [, algorithm = "sha256:", hex] =
    /^(sha256:|sha512:)?([0-9a-f]{4,128})$/.exec(reference.toLowerCase()) ?? [];
  if (hex === undefined && tag === null) {
    const message = "reference must be a tag of the repository, or at least 4 digits of a digest";
    return err(failed("bad-request", message));
  }
  // A short tag such as `2024` must not match a digest by chance.
  const [digest, other] =
    hex === undefined || (tag !== null && hex.length < 12)
      ? []
      : await completeDigest(reader, scope, algorithm + hex);
  if (other !== undefined)
    return err(failed("bad-request", `${reference} is the start of both ${digest} and ${other}`));
  let newest: TrashEntry | null = null;
  for await (const entry of digest === undefined
    ? []
    : entriesOf(reader, { ...scope, digest, orChild: true })) {
    if (newest !== null && entry.path !== newest.path) {
      const both = [newest, entry].map((each) => repositoryOf(project, each)).join(" and ");
      return err(failed("bad-request", `${digest} was deleted from ${both}; name the repository`));
    }
    // The artifact's own entry is preferred to that of an index that lists it.
    if (newest === null || (newest.digest !== digest && entry.digest === digest)) newest = entry;
  }
  if (newest !== null) return ok({ entry: newest });
  return missing(
    repository === null ? reference : `${repository}${tag === null ? "@" : ":"}${reference}`,
  );
}

/** Parses a repository's full name, which must be in the project if one is given. */
export function repositoryNamed(
  name: string | undefined,
  project: Pick<Project, "name"> | null,
): Result<RepositoryName | null, ApiReply> {
  if (name === undefined) return ok(null);
  const parsed = parseRepositoryName(name);
  const own = parsed.ok ? projectOf(parsed.value) : null;
  if (parsed.ok && own !== null && own === (project?.name ?? own)) return parsed;
  return err(
    failed("bad-request", `repository must have the form ${project?.name ?? "PROJECT"}/NAME`),
  );
}

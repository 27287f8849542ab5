// The routes that list, get and delete artifacts. Lists default to the newest push first.

import { err, ok, type Result } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import { type Digest, parseDigest } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  type Encoded,
  failed,
  jsonList,
  type Listing,
  type ListReply,
  listed,
  type Page,
  type PageQuery,
  pagedReply,
  pageQuery,
  parseFilter,
  projectIn,
  projectParams,
  read,
  reply,
  route,
  scanMatching,
  sortedPage,
  tagImmutable,
  unauthorized,
} from "../../access/index.ts";
import {
  type ApiArtifact,
  type ApiPurged,
  arrayOf,
  artifactSchema,
  isReadOnly,
  purgedSchema,
  storesNothing,
} from "../../base/index.ts";
import type { FormatCache } from "../manifests/model-formats.ts";
import type { Artifact } from "../manifests/push-times.ts";
import { finishProjectDeletions, listDeletions } from "../repositories/repository-removal.ts";
import { pathOf } from "../trash/entries/keys.store.ts";
import {
  denyPermanent,
  type PermanentQuery,
  permanentQuery,
  purgeReply,
} from "../trash/entries/permanent.api.ts";
import { checkedBlobsMax } from "../trash/entries/purge.store.ts";
import {
  type ArtifactOptions,
  type ArtifactReadContext,
  artifactOptions,
  artifactsJson,
  type ReadAssessments,
  reportTypeOf,
} from "./artifact.api.ts";
import type { ArtifactDetailsReader } from "./artifact-details.api.ts";
import { artifactsOf, withinRepositories } from "./artifact-listing.api.ts";
import { deleteArtifact, manifestInUseMessage } from "./deletion/artifact-removal.store.ts";
import type { ListIndex } from "./list-index/list-index.job.ts";
import type { ArtifactParams, RepositoryParams } from "./path-params.api.ts";
import {
  artifactAt,
  artifactParams,
  artifactPath,
  artifactsPath,
  repositoryIn,
  repositoryParams,
  resolveRepository,
} from "./path-params.api.ts";

const oneQuery = { type: "object", properties: artifactOptions } as const;
const listQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { ...pageQuery, ...artifactOptions },
} as const;
const projectQuery = {
  ...listQuery,
  properties: { ...listQuery.properties, latest_in_repository: { type: "boolean" } },
} as const;

export interface ArtifactDeps {
  readonly details: ArtifactDetailsReader;
  readonly readAssessments: ReadAssessments;
  readonly listIndex: ListIndex;
  readonly formats: FormatCache;
}

export const artifactRoutes = [
  route({
    operation: "listArtifacts",
    method: "GET",
    path: artifactsPath,
    access: { project: "artifact:list" },
    schema: { params: repositoryParams, query: listQuery, reply: arrayOf(artifactSchema) },
    handle: list,
  }),
  route({
    operation: "listArtifactsOfProject",
    method: "GET",
    path: "/api/v2.0/projects/:project/artifacts",
    access: { project: "artifact:list", filtered: true },
    schema: { params: projectParams, query: projectQuery, reply: arrayOf(artifactSchema) },
    handle: listOfProject,
  }),
  route({
    operation: "getArtifact",
    method: "GET",
    path: artifactPath,
    access: { project: "artifact:read" },
    schema: { params: artifactParams, query: oneQuery, reply: artifactSchema },
    handle: async (context, request, deps: ArtifactDeps) =>
      read(context, async (reader) => {
        const source = await artifactAt(reader, request, { explains: true });
        if (!source.ok) return source.error;
        const reportType = reportTypeOf(request.headers);
        const nowMs = context.env.clock.now();
        const { identity } = request;
        const readContext = {
          ...deps,
          reader,
          identity,
          view: "single",
          reportType,
          nowMs,
        } as const;
        const [json = ""] = await artifactsJson(readContext, [source.value], request.query);
        return {
          status: 200,
          body: Buffer.from(json) as Encoded<ApiArtifact, Buffer<ArrayBuffer>>,
        };
      }),
  }),
  route({
    operation: "deleteArtifact",
    method: "DELETE",
    path: artifactPath,
    access: { project: "artifact:delete" },
    audit: "artifact",
    record: { operation: "listTags" },
    schema: { params: artifactParams, query: permanentQuery, reply: purgedSchema },
    handle: remove,
  }),
];

type ListRequest = ApiRequest<unknown, PageQuery & ArtifactOptions>;

async function list(
  context: Context,
  request: ApiRequest<RepositoryParams, PageQuery & ArtifactOptions>,
  deps: ArtifactDeps,
): Promise<ListReply<ApiArtifact>> {
  return read(context, async (reader) => {
    const project = projectIn(request);
    const resolved = await resolveRepository(reader, request);
    // As in Harbor, an unknown repository has an empty list.
    if (!resolved.ok && storesNothing(project)) return resolved.error;
    if (!resolved.ok)
      return pageReply(context, { ...deps, reader }, { items: [], total: 0 }, request);
    const scope = { repository: resolved.value.repository.name };
    const page = await listed(
      artifactsOf({ reader, scope, index: deps.listIndex, formats: deps.formats }, project.id),
      request.query,
    );
    return page.ok ? pageReply(context, { ...deps, reader }, page.value, request) : page.error;
  });
}

async function listOfProject(
  context: Context,
  request: ApiRequest<unknown, XStatic<typeof projectQuery>>,
  deps: ArtifactDeps,
): Promise<ListReply<ApiArtifact>> {
  const { query, identity, repositories } = request;
  // Harbor requires a login for this list, even in a public project.
  if (identity.type === "anonymous") return unauthorized("authentication required");
  const isLatest = query.latest_in_repository === true;
  const { id, name } = projectIn(request);
  // The project's index holds the artifacts of a deleted repository until they are removed.
  const hasDeletions = (await listDeletions(context.store, name, 1)).length > 0;
  const isPaused = hasDeletions && (await isReadOnly(context.store));
  if (hasDeletions && !isPaused) {
    const emptied = await finishProjectDeletions(context.store, name);
    if (!emptied.ok) return commitFailed(emptied.error);
  }
  return read(context, async (reader) => {
    const { listIndex: index, formats } = deps;
    const all = artifactsOf({ reader, scope: { project: name }, index, formats }, id);
    const listing =
      isPaused || !repositories.all ? withinRepositories(reader, all, repositories) : all;
    const page = await (isLatest ? listLatest(listing, query) : listed(listing, query));
    return page.ok ? pageReply(context, { ...deps, reader }, page.value, request) : page.error;
  });
}

/** Lists the newest matching artifact of each repository, newest first. */
async function listLatest(
  listing: Listing<Artifact>,
  query: PageQuery,
): Promise<Result<Page<Artifact>, ApiReply>> {
  const filter = parseFilter(query.q, listing.fields);
  if (!filter.ok) return err(failed("bad-request", filter.error));
  const conditions = filter.value;
  const fields = new Set(conditions.map(({ field }) => field));
  if (fields.has("media_type") === fields.has("artifact_type")) {
    return err(
      failed("bad-request", "latest_in_repository requires media_type or artifact_type in q"),
    );
  }
  // The scan is ordered by repository.
  async function* scanLatest(): AsyncGenerator<readonly Artifact[]> {
    let newest: Artifact | undefined;
    for await (const batch of scanMatching(listing, { part: null, conditions, fields })) {
      for (const artifact of batch) {
        if (newest?.repository !== artifact.repository) {
          if (newest !== undefined) yield [newest];
          newest = artifact;
        } else if (artifact.pushedMs > newest.pushedMs) newest = artifact;
      }
    }
    if (newest !== undefined) yield [newest];
  }
  const page = { skip: (query.page - 1) * query.page_size, limit: query.page_size };
  return ok(await sortedPage(scanLatest, (a, b) => b.pushedMs - a.pushedMs, page));
}

async function pageReply(
  context: Context,
  deps: ArtifactDeps & { readonly reader: Snapshot },
  { items, total }: Page<Artifact>,
  request: ListRequest,
): Promise<ListReply<ApiArtifact>> {
  const reportType = reportTypeOf(request.headers);
  const nowMs = context.env.clock.now();
  const readContext = {
    ...deps,
    identity: request.identity,
    view: "list",
    reportType,
    nowMs,
  } as const;
  const body = await jsonList(request, items, (batch) => batchJson(readContext, batch, request));
  return pagedReply(request.url, request.query, { total, body });
}

/** Returns the JSON text of each artifact. Those of one repository are read together. */
async function batchJson(
  readContext: ArtifactReadContext,
  artifacts: readonly Artifact[],
  request: ListRequest,
): Promise<Encoded<ApiArtifact, string>[]> {
  const projectId = projectIn(request).id;
  const texts = new Map<Artifact, Encoded<ApiArtifact, string> | undefined>();
  const repositories = [...new Set(artifacts.map(({ repository }) => repository))];
  const groups = repositories.map(async (name) => {
    const group = artifacts.filter(({ repository }) => repository === name);
    const sources = group.map((artifact) => ({ ...artifact, projectId }));
    const json = await artifactsJson(readContext, sources, request.query);
    for (const [index, artifact] of group.entries()) texts.set(artifact, json[index]);
  });
  await Promise.all(groups);
  return artifacts.flatMap((artifact) => texts.get(artifact) ?? []);
}

async function remove(
  context: Context,
  request: ApiRequest<ArtifactParams, PermanentQuery>,
): Promise<ApiReply<ApiPurged>> {
  const denied = await denyPermanent(context, request);
  if (denied !== null) return denied;
  const isPermanent = request.query.permanent === true;
  const source = await read(context, (reader) => artifactAt(reader, request));
  if (!source.ok) {
    // The recycle bin may have the digest. A tag would be ambiguous there.
    const name = repositoryIn(projectIn(request), request.params.repository);
    const digest = parseDigest(request.params.reference);
    if (!isPermanent || name === null || !digest.ok) return source.error;
    const filter = { path: pathOf(name), digest: digest.value };
    return purgeReply(context, request, filter, { ifNone: source.error });
  }
  const { repository, digest } = source.value;
  const by = { actor: actorOf(request.identity), nowMs: context.env.clock.now() };
  const blobs = new Set<Digest>();
  const onFreed = (freed: readonly Digest[]) => {
    if (blobs.size <= checkedBlobsMax) for (const blob of freed) blobs.add(blob);
  };
  const manifests: Digest[] = [];
  const onDeleted = (manifest: { readonly digest: Digest }) => manifests.push(manifest.digest);
  const deletion = { repository, digest, ...by, isPermanent, onFreed, onDeleted };
  const deleted = await deleteArtifact(context.store, deletion);
  if (deleted.ok && isPermanent) {
    const filter = { path: pathOf(repository), digest };
    return purgeReply(context, request, filter, { blobs, manifests });
  }
  if (deleted.ok) return reply(200, null);
  switch (deleted.error.code) {
    case "manifest-unknown":
      return failed("not-found", `artifact ${repository}@${digest} not found`);
    case "tag-immutable":
      return tagImmutable(deleted.error.tag, "deleted");
    case "manifest-in-use":
      return failed("precondition", manifestInUseMessage(deleted.error));
    default:
      return commitFailed(deleted.error);
  }
}

// Converts existing images and removes their copies: of one artifact, or of a repository or a project a page
// at a time.

import { err, ok, type Result } from "@sampan/env";
import type { Reader } from "@sampan/kv/txn";
import { parseDigest, parseRepositoryName, type RepositoryName, type Tag } from "@sampan/oci/model";
import type { XStatic } from "typebox/schema";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  commitFailed,
  failed,
  projectIn,
  projectParams,
  read,
  reply,
  requestActor,
  route,
} from "../../access/index.ts";
import {
  type ApiLazyPullBatch,
  createOutbox,
  inProject,
  lazyPullBatchSchema,
  lazyPullSchema,
  projectOf,
  runTransaction,
} from "../../base/index.ts";
import {
  type ArtifactParams,
  artifactAt,
  artifactParams,
  artifactPath,
  type RepositoryParams,
  repositoryParams,
  repositoryPath,
  resolveRepository,
} from "../artifacts/path-params.api.ts";
import { findOrigin } from "../manifests/lazy-copies.ts";
import type { ManifestOf } from "../manifests/manifest-records.ts";
import { manifestLinks } from "../manifests/manifest-records.ts";
import { listTagsOf } from "../tags/tags.ts";
import { bulkJobName, conversionJobName, whyNoCopiesIn } from "./lazy-pull.core.ts";
import { removeCopy } from "./removal.ts";
import { isImageTag, type RequestOutcome, requestConversion } from "./requests.ts";
import { lazyPullStates } from "./status.ts";

const pageQuery = {
  type: "object",
  properties: { after: { type: "string", maxLength: 1024 } },
} as const;
type Request<Params> = ApiRequest<Params, XStatic<typeof pageQuery>>;

/** The manifests that one request looks at. */
const pageManifests = 100;
/** An image with more tags that name no copy, before the first that does, is skipped. */
const tagsLookedAtMax = 16;

interface Selection {
  readonly manifests: readonly ManifestOf[];
  /** False if the path names one artifact. */
  readonly isPage: boolean;
  readonly next?: string | undefined;
}

type Select<Given> = (reader: Reader, request: Given) => Promise<Result<Selection, ApiReply>>;

const projectPath = "/api/v2.0/projects/:project";
const forArtifact = { params: artifactParams, reply: lazyPullBatchSchema };
const forRepository = { params: repositoryParams, query: pageQuery, reply: lazyPullBatchSchema };
const forProject = { params: projectParams, query: pageQuery, reply: lazyPullBatchSchema };
const converts = { method: "POST", access: { project: "repository:push" }, audit: "job" } as const;
const removes = { method: "DELETE", access: { project: "artifact:delete" }, audit: "job" } as const;

export const lazyPullRoutes = [
  route({
    operation: "sampanGetLazyPull",
    method: "GET",
    path: `${artifactPath}/lazy-pull`,
    // A caller that may push may also wait for the result.
    access: { project: "repository:pull" },
    schema: { params: artifactParams, reply: lazyPullSchema },
    handle: (context, request) =>
      read(context, async (reader) => {
        const source = await artifactAt(reader, request, { explains: true });
        if (!source.ok) return source.error;
        const { repository, digest } = source.value;
        return reply(200, (await lazyPullStates(reader, repository, [digest]))[0] ?? null);
      }),
  }),
  route({
    ...converts,
    operation: "sampanConvertArtifact",
    path: `${artifactPath}/lazy-pull`,
    schema: forArtifact,
    handle: (context, request) => convert(context, request, selectOne),
  }),
  route({
    ...removes,
    operation: "sampanRemoveArtifactCopies",
    path: `${artifactPath}/lazy-pull`,
    schema: forArtifact,
    handle: (context, request) => remove(context, request, selectOne),
  }),
  route({
    ...converts,
    operation: "sampanConvertRepository",
    path: `${repositoryPath}/lazy-pull`,
    schema: forRepository,
    handle: (context, request) => convert(context, request, selectInRepository),
  }),
  route({
    ...removes,
    operation: "sampanRemoveRepositoryCopies",
    path: `${repositoryPath}/lazy-pull`,
    schema: forRepository,
    handle: (context, request) => remove(context, request, selectInRepository),
  }),
  route({
    ...converts,
    operation: "sampanConvertProject",
    path: `${projectPath}/lazy-pull`,
    schema: forProject,
    handle: (context, request) => convert(context, request, selectPage),
  }),
  route({
    ...removes,
    operation: "sampanRemoveProjectCopies",
    path: `${projectPath}/lazy-pull`,
    schema: forProject,
    handle: (context, request) => remove(context, request, selectPage),
  }),
];

async function selectOne(
  reader: Reader,
  request: ApiRequest<ArtifactParams>,
): Promise<Result<Selection, ApiReply>> {
  const source = await artifactAt(reader, request);
  if (!source.ok) return source;
  const { repository, digest } = source.value;
  return ok({ manifests: [{ repository, digest }], isPage: false });
}

async function selectInRepository(
  reader: Reader,
  request: Request<RepositoryParams>,
): Promise<Result<Selection, ApiReply>> {
  const resolved = await resolveRepository(reader, request);
  return resolved.ok ? selectPage(reader, request, resolved.value.repository.name) : resolved;
}

async function selectPage(
  reader: Reader,
  request: Request<unknown>,
  only: RepositoryName | null = null,
): Promise<Result<Selection, ApiReply>> {
  const project = projectIn(request).name;
  const { after: cursor } = request.query;
  const after = cursor === undefined ? null : parseCursor(cursor);
  const isInside = after && projectOf(after.repository) === project;
  if (cursor !== undefined && !(isInside && after.repository === (only ?? after.repository))) {
    return err(failed("bad-request", "after must be the value of next in the previous response"));
  }
  const range =
    only === null
      ? inProject(manifestLinks, project, after)
      : manifestLinks.range({ repository: only }, after);
  const manifests = await manifestLinks.scanIds(reader, range, { limit: pageManifests });
  const last = manifests[pageManifests - 1];
  return ok({ manifests, isPage: true, next: last && `${last.repository}@${last.digest}` });
}

function parseCursor(text: string): ManifestOf | null {
  const [name = "", hash = ""] = text.split("@");
  const [repository, digest] = [parseRepositoryName(name), parseDigest(hash)];
  return repository.ok && digest.ok ? { repository: repository.value, digest: digest.value } : null;
}

async function imageTagOf(reader: Reader, of: ManifestOf): Promise<{ tag?: Tag }> {
  const tags = await listTagsOf(reader, of.repository, { ...of, limit: tagsLookedAtMax });
  const tag = tags.find(isImageTag);
  return tag === undefined ? {} : { tag };
}

function batchReply(
  artifacts: ApiLazyPullBatch["artifacts"],
  { next }: Selection,
): ApiReply<ApiLazyPullBatch> {
  return reply(200, next === undefined ? { artifacts } : { artifacts, next });
}

async function convert<Given extends ApiRequest>(
  context: Context,
  request: Given,
  select: Select<NoInfer<Given>>,
): Promise<ApiReply<ApiLazyPullBatch>> {
  const project = projectIn(request);
  const why = whyNoCopiesIn(project);
  if (why !== null)
    return failed("bad-request", `cannot convert images in ${project.name}: ${why}`);
  const selected = await read(context, (reader) => select(reader, request));
  if (!selected.ok) return selected.error;
  const { manifests, isPage } = selected.value;
  const by = requestActor(context, request.identity);
  const artifacts: ApiLazyPullBatch["artifacts"] = [];
  for (const manifest of manifests) {
    const name = `${manifest.repository}@${manifest.digest}`;
    const tagged = await read(context, (reader) => imageTagOf(reader, manifest));
    if (isPage && tagged.tag === undefined) continue;
    const requested = await runTransaction<RequestOutcome, never>(
      context.store,
      async (transaction) => {
        const outcome = await requestConversion(transaction, {
          ...manifest,
          ...by,
          trigger: "MANUAL",
          isBulk: isPage,
        });
        if (outcome !== "queued") return ok(outcome);
        createOutbox(transaction, { actor: by.actor, occurredMs: by.nowMs }).add({
          type: "managed",
          resource: "job",
          operation: "create",
          name: isPage ? bulkJobName : conversionJobName,
          details: name,
          project: project.name,
        });
        return ok(outcome);
      },
    );
    if (!requested.ok) return commitFailed(requested.error);
    const outcome = requested.value;
    if (outcome !== "manifest-unknown" && outcome !== "not-convertible") {
      artifacts.push({ ...manifest, ...tagged, outcome });
    } else if (!isPage) {
      return outcome === "manifest-unknown"
        ? failed("not-found", `artifact ${name} not found`)
        : failed(
            "bad-request",
            `cannot convert ${name}: it is not a container image, or is itself a copy`,
          );
    }
  }
  context.jobs.wake();
  return batchReply(artifacts, selected.value);
}

async function remove<Given extends ApiRequest>(
  context: Context,
  request: Given,
  select: Select<NoInfer<Given>>,
): Promise<ApiReply<ApiLazyPullBatch>> {
  const selected = await read(context, (reader) => select(reader, request));
  if (!selected.ok) return selected.error;
  const { manifests, isPage } = selected.value;
  const by = requestActor(context, request.identity);
  const artifacts: ApiLazyPullBatch["artifacts"] = [];
  for (const named of manifests) {
    // The path may name the copy, as `TAG-esgz` does.
    const origin = isPage ? null : await read(context, (reader) => findOrigin(reader, named));
    const manifest = { ...named, digest: origin?.original ?? named.digest };
    const removed = await removeCopy(context.store, { ...manifest, ...by, withIndexes: isPage });
    if (!removed.ok) return commitFailed(removed.error);
    if (removed.value.outcome === "none") continue;
    const tagged = await read(context, (reader) => imageTagOf(reader, manifest));
    artifacts.push({ ...manifest, ...tagged, ...removed.value });
  }
  return batchReply(artifacts, selected.value);
}

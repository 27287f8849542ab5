// Tells where an artifact runs. A user who may read the artifact gets counts, and names need `running:list`.

import type { Reader } from "@sampan/kv/txn";
import { type Digest, parseDigest, type RepositoryName } from "@sampan/oci/model";
import {
  type ApiReply,
  type ApiRequest,
  type Context,
  failed,
  type PageQuery,
  pagedReply,
  pageOf,
  pageQuery,
  projectIn,
  type ReachableProject,
  reachableProjects,
  read,
  route,
  unauthorized,
} from "../../access/index.ts";
import {
  type ApiRunningNodes,
  isoTime,
  pathParams,
  projectOf,
  runningNodesSchema,
} from "../../base/index.ts";
import {
  type ArtifactParams,
  artifactAt,
  artifactParams,
  artifactPath,
  repositoryIn,
} from "../artifacts/path-params.api.ts";
import { pathOf } from "../trash/entries/keys.store.ts";
import { findNewestEntry } from "../trash/entries/search.store.ts";
import { findHolders } from "./holders.store.ts";
import { countNodes, listNodes } from "./nodes.store.ts";
import { runningDigestsOf } from "./running.store.ts";
import { withSourceNames } from "./source-names.store.ts";
import { runningTotals } from "./tables.store.ts";
import { maySeeNodes } from "./totals.api.ts";

/** Returns a test for the repositories that the caller reaches in any of the projects. */
export function repositoryTest(
  projects: readonly ReachableProject[],
): (repository: RepositoryName) => boolean {
  const byName = new Map<string | null, ReachableProject>(projects.map((it) => [it.name, it]));
  return (repository) => byName.get(projectOf(repository))?.repositories.has(repository) ?? false;
}

const nodesQuery = {
  type: "object",
  required: ["page", "page_size"],
  properties: { page: pageQuery.page, page_size: pageQuery.page_size },
} as const;

export const whereRoutes = [
  route({
    operation: "sampanGetArtifactRunning",
    method: "GET",
    path: `${artifactPath}/running`,
    access: { project: "artifact:read" },
    schema: { params: artifactParams, query: nodesQuery, reply: runningNodesSchema },
    handle: ofArtifact,
  }),
  route({
    operation: "sampanGetDigestRunning",
    method: "GET",
    path: "/api/v2.0/running/images/:digest",
    access: { system: "running:list" },
    schema: {
      params: pathParams({ digest: { type: "string", maxLength: 255 } }),
      query: nodesQuery,
      reply: runningNodesSchema,
    },
    handle: ofDigest,
  }),
];

async function ofArtifact(
  context: Context,
  request: ApiRequest<ArtifactParams, PageQuery>,
): Promise<ApiReply<ApiRunningNodes>> {
  if (request.identity.type === "anonymous") return unauthorized("authentication required");
  return read(context, async (reader) => {
    const source = await artifactAt(reader, request);
    if (source.ok) return nodesReply(reader, request, await runningDigestsOf(reader, source.value));
    return (source.error.status === 404 && (await ofDeleted(reader, request))) || source.error;
  });
}

/**
 * A deleted image may still run. The recycle bin shows that the repository had it. After a purge, only a
 * caller who may ask about any digest gets a result.
 */
async function ofDeleted(
  reader: Reader,
  request: ApiRequest<ArtifactParams, PageQuery>,
): Promise<ApiReply<ApiRunningNodes> | null> {
  const project = projectIn(request);
  const repository = repositoryIn(project, request.params.repository);
  const parsed = parseDigest(request.params.reference);
  if (repository === null || !parsed.ok) return null;
  const digest = parsed.value;
  const filter = { projectId: project.id, path: pathOf(repository), digest, orChild: true };
  if ((await findNewestEntry(reader, filter)) !== null)
    return nodesReply(reader, request, [digest]);
  const mayAsk = await maySeeNodes(reader, request.identity);
  return mayAsk && (await runningTotals.has(reader, digest))
    ? digestReply(reader, request, digest)
    : null;
}

/** It is for an image that no repository has, but also accepts one that the caller may read. */
async function ofDigest(
  context: Context,
  request: ApiRequest<{ readonly digest: string }, PageQuery>,
): Promise<ApiReply<ApiRunningNodes>> {
  const digest = parseDigest(request.params.digest);
  if (!digest.ok) return failed("bad-request", "invalid digest: expected sha256: and 64 digits");
  return read(context, (reader) => digestReply(reader, request, digest.value));
}

async function digestReply(
  reader: Reader,
  request: ApiRequest<unknown, PageQuery>,
  digest: Digest,
): Promise<ApiReply<ApiRunningNodes>> {
  const artifacts = (await findHolders(reader, [digest]))[0]?.artifacts ?? [];
  if (artifacts.length === 0) return nodesReply(reader, request, [digest]);
  const projects = artifacts.flatMap(({ repository }) => projectOf(repository) ?? []);
  const mayRead = repositoryTest(
    await reachableProjects(reader, request.identity, ["artifact:read"], projects),
  );
  const artifact = artifacts.find(({ repository }) => mayRead(repository));
  if (artifact !== undefined)
    return nodesReply(reader, request, await runningDigestsOf(reader, artifact));
  return failed("forbidden", `you lack the permission artifact:read for ${digest}`);
}

async function nodesReply(
  reader: Reader,
  { identity, url, query }: ApiRequest<unknown, PageQuery>,
  digests: readonly Digest[],
): Promise<ApiReply<ApiRunningNodes>> {
  if (!(await maySeeNodes(reader, identity)))
    return { status: 200, body: await countNodes(reader, digests) };
  const nodes = await listNodes(reader, digests);
  const items = (await withSourceNames(reader, pageOf(nodes, query))).map((node) => ({
    source: node.source,
    source_name: node.source_name,
    node: node.node,
    name: node.name,
    image: node.image,
    containers: node.count,
    container_names: [...node.containers],
    confirmed_time: isoTime(node.confirmedMs),
  }));
  const containers = nodes.reduce((sum, { count }) => sum + count, 0);
  const paged = pagedReply(url, query, { total: nodes.length, body: [] });
  return { ...paged, body: { nodes: nodes.length, containers, items } };
}

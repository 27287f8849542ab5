// Handles /chartrepo/{project}/. A download is a pull through the /v2/ handlers, so pull policies, pull
// times, the audit log, proxy caches and virtual projects treat it as one.

import { Readable } from "node:stream";
import { type Env, errorMessage } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  manifestMediaTypes,
  parseManifest,
  parseRepositoryName,
  type RepositoryName,
  uncountedHeader,
} from "@sampan/oci/model";
import {
  type ApiReply,
  type ApiRequest,
  authorize,
  type Context,
  failed,
  unauthorized,
} from "../../access/index.ts";
import { type BlobStore, readBlobBody, streamBlobBody } from "../../base/index.ts";
import { type ListIndex, type PullFor, type Reply, replyHeader } from "../../content/index.ts";
import { type ChartFile, chartBlobsOf, parseChartFile } from "./chart.core.ts";
import { createChartIndex } from "./chart-index.api.ts";

export interface ChartParams {
  readonly project: string;
  readonly "*"?: string;
}

export interface ChartDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  readonly listIndex: ListIndex;
  /** Without it, there are no downloads. */
  readonly pullFor?: PullFor;
}

const access = { project: "repository:pull", filtered: true } as const;
/** A response depends on the caller, and a version can be pushed again. */
const uncached = { "Cache-Control": "private, no-cache" };
const contentTypes = { archive: "application/gzip", provenance: "text/plain; charset=utf-8" };
const noFile = failed(
  "not-found",
  "no such file; a chart repository has index.yaml and charts/NAME-VERSION.tgz",
);

export function createChartHandler(env: Env, deps: ChartDeps) {
  const index = createChartIndex(env, deps);
  return async (context: Context, request: ApiRequest<ChartParams>): Promise<ApiReply<Buffer>> => {
    const { project, "*": path = "index.yaml" } = request.params;
    const { identity } = request;
    const file = parseChartFile(path);
    const repository = file ? `${project}/${file.path}` : undefined;
    const admitted = await authorize(context, access, {
      identity,
      project,
      isName: true,
      repository,
    });
    if (!admitted.ok) return admitted.error;
    const name = parseRepositoryName(repository ?? `${project}/${path}`);
    if (!name.ok || admitted.value === null) return noFile;
    if (file && deps.pullFor) return download(deps.pullFor, request, name.value, file);
    if (!name.value.endsWith("/index.yaml")) return noFile;
    const body = streamOf(index(identity, admitted.value, path.slice(0, -"index.yaml".length)));
    body.on("error", (error) =>
      env.log.warn("cannot send a chart index", { project, error: errorMessage(error) }),
    );
    return { status: 200, headers: { "Content-Type": "application/yaml", ...uncached }, body };
  };
}

async function download(
  pullFor: PullFor,
  request: ApiRequest,
  repository: RepositoryName,
  { tag, part }: ChartFile,
): Promise<ApiReply> {
  // Helm requests the provenance in addition to the archive, which is one pull.
  const headers = {
    accept: manifestMediaTypes.join(", "),
    ...(part === "provenance" && { [uncountedHeader]: "true" }),
  };
  const pull = pullFor(request, repository, headers);
  const found = await pull("manifests", tag);
  if (found.status !== 200 || found.body === null) return relay(found, request);
  const manifest = parseManifest(
    await readBlobBody(found.body),
    replyHeader(found, "content-type"),
  );
  const layer = manifest.ok ? chartBlobsOf(manifest.value)?.[part] : undefined;
  if (layer === undefined) return failed("not-found", `${repository}:${tag} has no chart ${part}`);
  return relay(await pull("blobs", layer.digest), request, contentTypes[part]);
}

/** Passes on a blob, a redirect to the blob store or an error. */
function relay(reply: Reply, { identity }: ApiRequest, type?: string): ApiReply {
  const { status, body } = reply;
  const isRefused = status === 401 || status === 403;
  if (isRefused && identity.type === "anonymous") return unauthorized("authentication required");
  const headers: Record<string, string> = { ...uncached };
  for (const name of ["content-type", "content-length", "location", "retry-after"]) {
    const value = replyHeader(reply, name);
    if (value !== null) headers[name] = value;
  }
  if (status === 200 && type) headers["content-type"] = type;
  return {
    status: isRefused ? 403 : status,
    headers,
    body: body && streamOf(streamBlobBody(body)),
    reason: reply.reason,
  };
}

const streamOf = (chunks: AsyncIterable<string | Uint8Array>) =>
  Readable.from(chunks, { objectMode: false });

// Answers the blob requests of proxy cache projects. A miss is downloaded once, for all clients and ranges.
//
// Only the whole digest can verify a blob. A client that reads to the end gets the bytes as they arrive,
// and the last one after that check. Any other range waits for the check, because nothing that follows
// could withdraw it.

import type { Env } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import {
  type Digest,
  isOllamaDownload,
  isOpenRange,
  parseDigest,
  type RangesRequest,
} from "@sampan/oci/model";
import {
  blobReply,
  type Call,
  getBlob,
  headerOf,
  type Reply,
  rangesOf,
  type ServedBlob,
  tooBusyReply,
} from "../../content/index.ts";
import type { BlobDownloads, BlobReader } from "./blob-downloads.ts";
import { fetchFailureReply } from "./failure.api.ts";
import { manifestTimeoutMs } from "./manifest-fills.ts";
import { headersWaitMs, type ProxyRequest } from "./manifests.api.ts";
import type { CachedRepository, Tasks } from "./upstream.ts";

export interface ServeBlobDeps {
  readonly tasks: Tasks;
  readonly downloads: BlobDownloads;
  count(repository: CachedRepository, kind: "blob", result: "hit" | "miss" | "error"): void;
}

export async function serveBlob(
  env: Env,
  deps: ServeBlobDeps,
  request: ProxyRequest,
): Promise<Reply> {
  const { context, call, repository } = request;
  const digest = parseDigest(call.argument);
  const stored = await getBlob(context, call, true);
  if (!digest.ok) return stored;
  if (stored.status !== 404) {
    deps.count(repository, "blob", "hit");
    return stored;
  }
  const serve = call.request.method === "HEAD" ? headMiss : getMiss;
  const { reply, result } = await serve(env, deps, request, digest.value);
  deps.count(repository, "blob", result);
  return reply;
}

interface Miss {
  readonly reply: Reply;
  readonly result: "miss" | "error";
}

function served(reply: Reply): Miss {
  return { reply, result: "miss" };
}

function failed(reply: Reply): Miss {
  return { reply, result: "error" };
}

async function headMiss(
  _: Env,
  { tasks }: ServeBlobDeps,
  { context, call, repository }: ProxyRequest,
  digest: Digest,
): Promise<Miss> {
  const size = await tasks.run(manifestTimeoutMs, async (signal) =>
    (await repository.upstream(signal)).headBlob(digest, signal),
  );
  if (!size.ok) return failed(fetchFailureReply(size.error, "blob-unknown"));
  return served(await blobReply(context, call, { digest, bytes: size.value, body: null }));
}

async function getMiss(
  env: Env,
  { downloads }: ServeBlobDeps,
  { context, call, repository }: ProxyRequest,
  digest: Digest,
): Promise<Miss> {
  const download = downloads.fetch(repository, digest);
  const started = await waitAtMost(env, headersWaitMs, download.started);
  if (started === null)
    return failed(tooBusyReply("the download from the upstream has not started yet"));
  if (!started.ok) return failed(fetchFailureReply(started.error, "blob-unknown"));
  if (started.value === null) return served(await getBlob(context, call));
  const blob = servedBlob(digest, started.value);
  const wanted = rangesOf(call, blob);
  if (!mustWait(call, wanted, blob.bytes))
    return served(await blobReply(context, call, blob, wanted));
  // No header is sent meanwhile. stargz-snapshotter repeats a request whose headers take 30 s, but not
  // one whose body does, and podman waits without a limit.
  const copy = await download.verifiedCopy();
  if (!copy.ok) return failed(fetchFailureReply(copy.error, "blob-unknown"));
  if (copy.value === "stored") return served(await getBlob(context, call));
  // Without a copy, only a response with the whole blob can be verified. A server may ignore `Range`.
  const sent = copy.value === "spooled" ? wanted : ({ type: "whole" } as const);
  return served(await blobReply(context, call, blob, sent));
}

function servedBlob(digest: Digest, { bytes, read }: BlobReader): ServedBlob {
  return {
    digest,
    bytes,
    body: (range) => ({
      type: "stream",
      bytes: range.end - range.start,
      isUnbuffered: true,
      open: async (chunkBytes) => read(range, chunkBytes),
    }),
  };
}

function mustWait({ request }: Call, wanted: RangesRequest, bytes: number): boolean {
  if (wanted.type !== "partial") return wanted.type === "multipart";
  // Sampan's own nodes and Ollama read a whole blob as ranges, and check its digest themselves.
  if (isOllamaDownload(request.query)) return false;
  if (headerOf(request, "user-agent")?.startsWith("sampan/")) return false;
  return !isOpenRange(request.headers.range) && wanted.range.end - wanted.range.start < bytes;
}

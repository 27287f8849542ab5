// Blobs by digest: GET with ranges, HEAD, DELETE (OCI distribution-spec, end-2 and end-10).
// hot path

import { IoError } from "@sampan/env";
import { memoryBudget } from "@sampan/env/memory";
import type { Reader } from "@sampan/kv/txn";
import {
  type ByteRange,
  type Digest,
  formatContentRange,
  formatUnsatisfiedRange,
  isOllama,
  isOllamaDownload,
  multipartOf,
  ollamaDownloadQuery,
  parseDigest,
  parseRanges,
  type RangesRequest,
  uncountedHeader,
} from "@sampan/oci/model";
import { type BlobBody, openSnapshot, streamBlobBody, withSnapshot } from "../../../base/index.ts";
import {
  type BlobOf,
  deleteBlob as deleteBlobRecord,
  type FoundBlob,
  findBlob,
} from "../../blobs/blob-links.ts";
import { findKeptLayer } from "../../lazy-pull/kept-layers.store.ts";
import type { DistributionContext } from "../context.ts";
import {
  bareReply,
  contentReply,
  emptyReply,
  failureReply,
  type Reply,
  tryAgainReply,
} from "../reply.ts";
import { type Call, headerOf } from "../request.ts";
import { isLeftToCache, pulledBody, wasWhole } from "./cached.ts";
import { etagOf, isKnownToClient, isRangeWanted } from "./conditions.ts";
import { offeringPieceHashes } from "./piece-hashes.ts";

/** Content addressed by digest never changes, so it is cached for a year, as in distribution. */
const cacheForYear = "max-age=31536000";
/** A shared cache would store the response to a request without credentials, even once it is private. */
const cachePrivately = `private, ${cacheForYear}`;
const blobType = "application/octet-stream";

/**
 * Serves GET and HEAD. The HTTP edge omits the body for HEAD. If the caller `canFetch` the blob from
 * elsewhere, GET also checks the stored copy first, and reports a damaged one as unknown.
 */
export async function getBlob(
  context: DistributionContext,
  call: Call,
  canFetch = false,
): Promise<Reply> {
  const digest = parseDigest(call.argument);
  if (!digest.ok) return failureReply(digest.error, { detail: { digest: call.argument } });
  const of = { repository: call.repository, digest: digest.value };
  const isRange = isRangeRead(call);
  const reader = await openSnapshot(context.store);
  let blob: FoundBlob | null;
  try {
    blob = await findServedBlob(reader, of, isRange);
  } finally {
    reader.release();
  }
  if (blob?.isDamaged === true) {
    await context.damage.recheck(digest.value);
    blob = await withSnapshot(context.store, (it) => findServedBlob(it, of, isRange));
  }
  if (blob === null) return unknownBlob(digest.value);
  // A client skips the upload after a 200, so a damaged blob must be reported as unknown.
  const isHead = call.request.method === "HEAD";
  if (isHead || canFetch) {
    const checking = wasWhole(context, call, blob);
    // While the blob store is unavailable, the blob cache may still serve a GET.
    if (!(await (isHead ? checking : checking.catch(() => true)))) {
      context.env.log.error("a blob is missing, truncated or damaged in the blob store", {
        digest: digest.value,
      });
      if (blob.isDamaged !== true) await context.damage.report(digest.value, "size");
      return unknownBlob(digest.value);
    }
  }
  if (blob.isDamaged === true && !(await isLeftToCache(context, blob))) {
    throw new IoError("corrupt", `the blob ${digest.value} is damaged; push it again`);
  }
  if (isRange && headerOf(call.request, uncountedHeader) === null)
    await context.noteLayerRead?.(of);
  const stored = { digest: digest.value, location: blob.location, bytes: blob.bytes };
  const reply = await blobReply(context, call, {
    digest: digest.value,
    bytes: blob.bytes,
    body: (range) => pulledBody(context, call, stored, range),
  });
  const { clientAddress } = call.request;
  if (reply.status === 200 && reply.body?.type === "file" && clientAddress !== null) {
    context.damage.noteDownload(clientAddress, digest.value, blob.bytes);
  }
  return offeringPieceHashes(call, blob, reply);
}

export function isRangeRead({ request }: Call): boolean {
  return request.method === "GET" && request.headers.range !== undefined;
}

/**
 * Only a range read, as a running container makes, finds the layers of deleted images. A HEAD must not,
 * because a push would then skip the upload of a blob that its manifest cannot reference.
 */
function findServedBlob(reader: Reader, of: BlobOf, isRange: boolean): Promise<FoundBlob | null> {
  const linked = findBlob(reader, of.repository, of.digest);
  return isRange ? linked.then((blob) => blob ?? findKeptLayer(reader, of)) : linked;
}

function unknownBlob(digest: Digest): Reply {
  return failureReply("blob-unknown", { detail: { digest } });
}

export interface ServedBlob {
  readonly digest: Digest;
  readonly bytes: number;
  /** Called only if the response has a body. Null if the request is a HEAD. */
  readonly body: ((range: ByteRange) => BlobBody) | null;
}

/** Returns what the request asks for of the blob. `Range` applies only to GET (RFC 9110, section 14.2). */
export function rangesOf(
  { request }: Call,
  { digest, bytes }: Omit<ServedBlob, "body">,
): RangesRequest {
  const applies = request.method === "GET" && isRangeWanted(headerOf(request, "if-range"), digest);
  return parseRanges(applies ? request.headers.range : undefined, bytes);
}

/** Builds the response for a blob, applying the request's conditions and ranges. */
export async function blobReply(
  { env }: DistributionContext,
  call: Call,
  blob: ServedBlob,
  wanted: RangesRequest = rangesOf(call, blob),
): Promise<Reply> {
  const { digest, body: bodyOf } = blob;
  const { headers, path, query } = call.request;
  const etag = etagOf(digest);
  const cacheControl = isOllamaDownload(query) ? cachePrivately : cacheForYear;
  if (isKnownToClient(headerOf(call.request, "if-none-match"), digest)) {
    return bareReply(304, ["ETag", etag, "Cache-Control", cacheControl]);
  }
  if (wanted.type === "too-many") return failureReply("too-many-ranges");
  if (wanted.type === "unsatisfiable") {
    return failureReply("range-unsatisfiable", {
      headers: ["Content-Range", formatUnsatisfiedRange(blob.bytes)],
    });
  }
  const answer = [
    "Docker-Content-Digest",
    digest,
    "ETag",
    etag,
    "Cache-Control",
    cacheControl,
    "Accept-Ranges",
    "bytes",
  ];
  if (wanted.type === "multipart" && bodyOf !== null) {
    // This is never redirected, because S3 answers several ranges with the whole object.
    const { type, bytes, chunks } = multipartOf(blob, wanted.ranges);
    const budget = memoryBudget(env);
    const open = () => begin(chunks((range) => streamBlobBody(bodyOf(range), budget), budget));
    return contentReply(206, { type, bytes, body: { type: "stream", bytes, open } }, answer);
  }
  const whole: ByteRange = { start: 0, end: blob.bytes };
  const range = wanted.type === "partial" ? wanted.range : whole;
  const body = call.request.method === "GET" && bodyOf !== null ? bodyOf(range) : null;
  if (body !== null && isOllama(headers["user-agent"])) {
    // Ollama would use one signed URL for the whole download. From here, each range gets a new one.
    answer.push("Location", `${path}?${ollamaDownloadQuery}`);
  } else if (body?.type === "stream" && body.signedUrl !== undefined) {
    // No `Cache-Control`, because the signed URL expires. The client repeats its `Range` there.
    const location = await body.signedUrl();
    return emptyReply(307, ["Location", location, "Docker-Content-Digest", digest, "ETag", etag]);
  }
  if (wanted.type === "partial") {
    answer.push("Content-Range", formatContentRange(range, blob.bytes));
  }
  const content = {
    type: blobType,
    bytes: range.end - range.start,
    body,
  };
  return contentReply(wanted.type === "partial" ? 206 : 200, content, answer);
}

/** Waits for the first chunk, so that a blob that cannot be read gets an error status. */
async function begin(chunks: AsyncGenerator<Uint8Array>): Promise<AsyncIterable<Uint8Array>> {
  const first = await chunks.next();
  async function* all(): AsyncGenerator<Uint8Array> {
    try {
      if (first.done !== true) yield first.value;
      yield* chunks;
    } finally {
      await chunks.return(undefined);
    }
  }
  return all();
}

/**
 * Removes the blob from this repository only. Its bytes are garbage-collected once no repository
 * has it.
 */
export async function deleteBlob(context: DistributionContext, call: Call): Promise<Reply> {
  const digest = parseDigest(call.argument);
  if (!digest.ok) return failureReply(digest.error, { detail: { digest: call.argument } });
  const nowMs = context.env.clock.now();
  const what = { repository: call.repository, digest: digest.value, nowMs };
  const deleted = await deleteBlobRecord(context.store, what);
  if (deleted.ok) return emptyReply(202);
  switch (deleted.error.code) {
    case "blob-unknown":
      return unknownBlob(digest.value);
    case "blob-in-use":
      return failureReply("unsupported", {
        message:
          "cannot delete the blob: a manifest in this repository references it; delete the manifest first",
        detail: { digest: digest.value },
      });
    case "contended":
    case "undetermined":
      return tryAgainReply("the blob is being modified concurrently; try again");
  }
}

// Downloads and deletes blobs in a remote repository (OCI distribution-spec, end-2 and end-10).

import type { Env, Result } from "@sampan/env";
import { IoError, ok } from "@sampan/env";
import type { ByteRange, Digest } from "../../model/index.ts";
import { createDigester, digestAlgorithm, parseContentRange } from "../../model/index.ts";
import type { HttpResponse } from "../http-client.ts";
import type { RepositoryEndpoint } from "../requests/endpoint.ts";
import { repositoryScope, repositoryUrl } from "../requests/endpoint.ts";
import type { RemoteFailure } from "../requests/failure.ts";
import { isTransferFault, retryDelayMs } from "../requests/retries.ts";
import {
  describeWebPage,
  dropBody,
  hasPageMediaType,
  namesDigest,
  openBlobBody,
  webPageBytesMax,
} from "./web-pages.ts";

export interface GetBlobOptions {
  readonly range?: ByteRange;
  /**
   * The blob's size according to its manifest. A different length throws `corrupt` before the
   * download.
   */
  readonly size?: number;
  /** If false, the content is not hashed, and the caller must have it verified. Default: true. */
  readonly verify?: boolean;
  /** The limit on consecutive attempts to resume the download without progress. Default: 5. */
  readonly faultsMax?: number | undefined;
  readonly signal?: AbortSignal;
}

export interface RemoteBlob {
  /** The length of the stream. */
  readonly bytes: number;
  readonly stream: AsyncIterable<Uint8Array>;
}

/** The limit on consecutive failures without progress in one download. */
const transferFaultsMax = 5;

export async function headBlob(
  endpoint: RepositoryEndpoint,
  digest: Digest,
  signal: AbortSignal | undefined,
): Promise<Result<number, RemoteFailure>> {
  const answer = await endpoint.exchange({
    method: "HEAD",
    url: repositoryUrl(endpoint, `blobs/${digest}`),
    scope: repositoryScope(endpoint, "pull"),
    signal,
    expect: [200],
  });
  if (!answer.ok) return answer;
  answer.value.discard();
  const size = contentLength(answer.value);
  if (!mayBePage(answer.value, digest) || size > webPageBytesMax) return ok(size);
  const whole = await requestBlob(endpoint, { digest, size, ...(signal && { signal }) }, null);
  if (!whole.ok) return whole;
  whole.value.discard();
  return ok(whole.value.bytes);
}

function mayBePage(response: HttpResponse, digest: Digest): boolean {
  return hasPageMediaType(response) && !namesDigest(response, digest);
}

/**
 * Downloads a blob or a range of it. If the connection breaks, it resumes after the last byte
 * received.
 */
export async function getBlob(
  env: Env,
  endpoint: RepositoryEndpoint,
  wanted: BlobRequest,
): Promise<Result<RemoteBlob, RemoteFailure>> {
  const { digest, range } = wanted;
  const first = await requestBlob(endpoint, wanted, range ?? null);
  if (!first.ok) return first;
  const { bytes } = first.value;
  if (range === undefined && wanted.size !== undefined && bytes !== wanted.size) {
    first.value.discard();
    const what = `size mismatch for ${digest}: ${endpoint.registry.host} has ${bytes} bytes`;
    throw new IoError("corrupt", `${what}, but the manifest declares ${wanted.size}`);
  }
  const stream = resumed(env, endpoint, { wanted, first: first.value });
  const verify = range === undefined && wanted.verify !== false;
  return ok({ bytes, stream: verify ? verified(endpoint, stream, digest) : stream });
}

export interface BlobRequest extends GetBlobOptions {
  readonly digest: Digest;
}

/** The body of one response. */
interface Part {
  readonly bytes: number;
  readonly stream: AsyncIterable<Uint8Array>;
  discard(): void;
}

/** Requests the entire blob if `range` is null. */
async function requestBlob(
  endpoint: RepositoryEndpoint,
  { digest, size, signal }: BlobRequest,
  range: ByteRange | null,
): Promise<Result<Part, RemoteFailure>> {
  const answer = await endpoint.exchange({
    method: "GET",
    url: repositoryUrl(endpoint, `blobs/${digest}`),
    scope: repositoryScope(endpoint, "pull"),
    headers: range === null ? {} : { range: `bytes=${range.start}-${range.end - 1}` },
    signal,
    expect: range === null ? [200] : [200, 206],
  });
  if (!answer.ok) return answer;
  const response = answer.value;
  const discard = () => response.discard();
  if (range !== null && response.status === 206) {
    return ok({ ...partOf(response, range), discard });
  }
  const bytes = contentLength(response, size);
  if (!mayBePage(response, digest)) return ok({ ...cut(response.stream(), bytes, range), discard });
  const body = await openBlobBody(response, digest, webPageBytesMax);
  if (body === null) {
    throw new IoError(
      "protocol",
      describeWebPage(endpoint.registry.host, `the blob with digest ${digest}`),
    );
  }
  return ok({ ...cut(body.stream, bytes, range), discard: () => void dropBody(body.stream) });
}

interface Download {
  readonly wanted: BlobRequest;
  readonly first: Part;
}

/** Yields the bytes of `first`, and requests the remainder after each interruption. */
async function* resumed(
  env: Env,
  endpoint: RepositoryEndpoint,
  { wanted, first }: Download,
): AsyncGenerator<Uint8Array> {
  const start = wanted.range?.start ?? 0;
  const end = start + first.bytes;
  let offset = start;
  let faults = 0;
  let part: Part | null = first;
  for (;;) {
    try {
      part ??= await throwOnFailure(requestBlob(endpoint, wanted, { start: offset, end }));
      for await (const chunk of part.stream) {
        offset += chunk.length;
        faults = 0;
        if (offset > end) throw tooLong(endpoint, wanted.digest);
        yield chunk;
      }
      if (offset === end) return;
      throw new IoError(
        "interrupted",
        `${endpoint.registry.host} sent only part of ${wanted.digest}`,
      );
    } catch (error) {
      faults += 1;
      if (!isTransferFault(error) || faults > (wanted.faultsMax ?? transferFaultsMax)) throw error;
      env.log.debug("resuming the download after a failure", { digest: wanted.digest, offset });
      part = null;
      await env.clock.sleep(retryDelayMs(faults - 1, env.random.fraction()), wanted.signal);
    }
  }
}

/** Throws a rejection, because a stream in progress cannot return a Result. */
async function throwOnFailure<Value>(
  answer: Promise<Result<Value, RemoteFailure>>,
): Promise<Value> {
  const result = await answer;
  if (result.ok) return result.value;
  throw new IoError("refused", result.error.message);
}

function tooLong(endpoint: RepositoryEndpoint, digest: Digest): IoError {
  return new IoError("corrupt", `${endpoint.registry.host} sent more bytes than ${digest} has`);
}

export async function deleteBlob(
  endpoint: RepositoryEndpoint,
  digest: Digest,
  signal: AbortSignal | undefined,
): Promise<Result<null, RemoteFailure>> {
  const answer = await endpoint.exchange({
    method: "DELETE",
    url: repositoryUrl(endpoint, `blobs/${digest}`),
    scope: repositoryScope(endpoint, "delete"),
    signal,
    expect: [200, 202],
  });
  if (!answer.ok) return answer;
  answer.value.discard();
  return ok(null);
}

async function* verified(
  endpoint: RepositoryEndpoint,
  chunks: AsyncIterable<Uint8Array>,
  digest: Digest,
): AsyncGenerator<Uint8Array> {
  const digester = createDigester(digestAlgorithm(digest));
  for await (const chunk of chunks) {
    digester.update(chunk);
    yield chunk;
  }
  if (digester.finish() !== digest) {
    throw new IoError(
      "corrupt",
      `digest mismatch: the content from ${endpoint.registry.host} is not ${digest}`,
    );
  }
}

function partOf(response: HttpResponse, range: ByteRange): RemoteBlob {
  const given = parseContentRange(response.header("content-range") ?? "");
  // A range that extends past the end of the blob is truncated.
  if (!given.ok || given.value.start !== range.start || given.value.end > range.end) {
    response.discard();
    throw new IoError("protocol", "the registry returned a different range than requested");
  }
  return { bytes: given.value.end - given.value.start, stream: response.stream() };
}

/** Extracts the range if the registry ignored the Range header. */
function cut(
  stream: AsyncIterable<Uint8Array>,
  bytes: number,
  range: ByteRange | null,
): RemoteBlob {
  if (range === null) return { bytes, stream };
  const end = Math.min(range.end, bytes);
  return { bytes: Math.max(end - range.start, 0), stream: slice(stream, range) };
}

async function* slice(
  chunks: AsyncIterable<Uint8Array>,
  range: ByteRange,
): AsyncGenerator<Uint8Array> {
  let offset = 0;
  for await (const chunk of chunks) {
    const from = Math.max(range.start - offset, 0);
    const until = Math.min(range.end - offset, chunk.length);
    if (from < until) yield chunk.subarray(from, until);
    offset += chunk.length;
    if (offset >= range.end) return;
  }
}

/** Falls back to `expected` if the header is missing, for example behind a compressing proxy. */
function contentLength(response: HttpResponse, expected?: number): number {
  const header = response.header("content-length") ?? "";
  if (/^[0-9]{1,15}$/.test(header)) return Number(header);
  if (expected !== undefined && header === "") return expected;
  response.discard();
  throw new IoError("protocol", "the registry's blob response has no valid Content-Length");
}

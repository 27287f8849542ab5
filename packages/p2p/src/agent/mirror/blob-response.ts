// Sends a blob, or ranges of it, to a container runtime. This is a hot path.

import type { IncomingMessage, ServerResponse } from "node:http";
import { type Env, IoError, ok, type Result, withAnySignal } from "@sampan/env";
import type { MemoryBudget } from "@sampan/env/memory";
import {
  type ByteRange,
  computeDigest,
  type Digest,
  digestAlgorithm,
  formatContentRange,
  formatUnsatisfiedRange,
  isOllama,
  isOllamaDownload,
  isOpenRange,
  multipartOf,
  ollamaDownloadQuery,
  parseRanges,
} from "@sampan/oci/model";
import type { Refusal } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Access } from "../access/access.ts";
import type { Permission } from "../access/permissions.ts";
import type { Downloads } from "../downloads/downloads.ts";
import { clientOf, type EndRead, failureOf, type Pulls } from "../pulls/pulls.ts";
import type { RangePattern, RangePatterns } from "../ranges/chunked-pulls.ts";
import type { ChunkedPull } from "../ranges/pass-through.ts";
import type { Starts } from "../starts/starts.ts";
import { type BodyDeps, RefusedRead, readBody } from "./body.ts";
import { BodyWriter } from "./body-writer.ts";
import type { EarlyHeaders } from "./early-headers.ts";
import { sendFailure, sendRefusal } from "./replies.ts";

export interface MirrorRequest {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Aborted when the container runtime disconnects. */
  readonly signal: AbortSignal;
  /** Returns a refusal as this client gets it. */
  readonly present: (refusal: Refusal) => Refusal;
}

export interface BlobResponseDeps extends BodyDeps {
  readonly access: Access;
  readonly downloads: BodyDeps["downloads"] & Pick<Downloads, "find">;
  readonly patterns: RangePatterns;
  readonly earlyHeaders: EarlyHeaders;
  readonly starts: Pick<Starts, "watch">;
  readonly pulls: Pick<Pulls, "manifest" | "read">;
  readonly readAhead: MemoryBudget;
}

/** SOCI waits 3 s for headers, and a chunk may have to wait for its whole layer. */
const chunkHeadersMs = 1_500;

/** Writes the best headers known so far. Null if there are none. */
interface Head {
  write: (() => void) | null;
}

interface Body {
  /** Null until the request is authorized. */
  writer: BodyWriter | null;
  bytes: number;
}

interface Reply {
  readonly candidates: Candidates;
  readonly head: Head;
  readonly body: Body;
}

interface AllowedBlob {
  readonly wanted: BlobRequest;
  readonly permission: Permission;
}

/** The same blob in each registry that the client may mean. The first to allow it supplies it. */
export type Candidates = readonly [BlobRequest, ...BlobRequest[]];

/** Rejects on failure, whether or not the response has started. */
export async function sendBlob(
  env: Env,
  deps: BlobResponseDeps,
  incoming: MirrorRequest,
  candidates: Candidates,
): Promise<void> {
  const { request, response, signal } = incoming;
  const [{ digest }] = candidates;
  // The reference has only a query, because the client may be using the mirror as its HTTP proxy.
  if (isOllama(request.headers["user-agent"]))
    response.setHeader("location", `?${ollamaDownloadQuery}`);
  // Until the size is known, only a response with the whole blob can begin.
  const isWhole = (rangeHeaderOf(request, digest) ?? "bytes=0-") === "bytes=0-";
  const head: Head = {
    write: isWhole ? () => void response.writeHead(200, headersOf(digest)) : null,
  };
  let isEarly = false;
  const early = deps.earlyHeaders.schedule(request, digest, () => {
    if (response.headersSent || head.write === null) return;
    isEarly = true;
    head.write();
    response.flushHeaders();
  });
  const deadlineMs = deps.earlyHeaders.deadlineMs(request, digest);
  const body: Body = { writer: null, bytes: Number.POSITIVE_INFINITY };
  const send = (given: MirrorRequest): Promise<void> =>
    respond(env, deps, given, { candidates, head, body });
  const endRead = watchRead(deps, request, candidates, body);
  try {
    await (deadlineMs === null ? send(incoming) : beginWithin(env, deadlineMs, incoming, send));
    const { statusCode: status, writableEnded } = response;
    endRead(status >= 500 || !writableEnded ? "unavailable" : status >= 400 ? "refused" : null);
  } catch (error) {
    // A client may hang up as soon as it has the last byte.
    const hasAll = signal.aborted && (body.writer?.sentBytes ?? 0) >= body.bytes;
    endRead(hasAll ? null : failureOf(error, signal));
    // Only a challenge makes a snapshotter replace its token.
    if (!(error instanceof RefusedRead) || error.refusal.status !== 401 || response.headersSent)
      throw error;
    sendRefusal(response, incoming.present(error.refusal), "blob-unknown");
  } finally {
    early?.cancel();
    if (isEarly && !response.writableEnded && !signal.aborted) deps.earlyHeaders.failed(digest);
  }
}

/** Adds the request to the pull that it belongs to. */
function watchRead(
  { pulls }: BlobResponseDeps,
  request: IncomingMessage,
  candidates: Candidates,
  body: Body,
): EndRead {
  const [{ digest, isHead, isPart = false }] = withNeed(candidates, request);
  if (isHead) return () => undefined;
  const client = clientOf(request.headers["user-agent"]);
  const sentBytes = (): number => body.writer?.sentBytes ?? 0;
  return pulls.read(candidates, { digest, client, isPart, sentBytes });
}

/** Throws IoError `stalled` if the response has no headers after `ms`. */
async function beginWithin(
  env: Env,
  ms: number,
  incoming: MirrorRequest,
  send: (incoming: MirrorRequest) => Promise<void>,
): Promise<void> {
  const late = new AbortController();
  const timer = env.clock.timer(ms, () => {
    if (incoming.response.headersSent) return;
    late.abort(
      new IoError("stalled", `the blob has just failed, and did not begin within ${ms} ms`),
    );
  });
  try {
    await withAnySignal([incoming.signal, late.signal], (signal) => send({ ...incoming, signal }));
  } catch (error) {
    throw late.signal.aborted ? late.signal.reason : error;
  } finally {
    timer.cancel();
  }
}

async function respond(
  env: Env,
  deps: BlobResponseDeps,
  incoming: MirrorRequest,
  { body: sending, candidates, head }: Reply,
): Promise<void> {
  const { request, response, signal } = incoming;
  const found = await findFirst(deps.access, withNeed(candidates, request), signal);
  if (!found.ok) {
    sendRefusal(response, incoming.present(found.error), "blob-unknown");
    return;
  }
  const { permission, wanted } = found.value;
  const { digest, registry } = wanted;
  const { bytes } = permission;
  if (bytes === 0 && digest !== computeDigest(new Uint8Array(0), digestAlgorithm(digest))) {
    throw new IoError(
      "digest-mismatch",
      `digest mismatch: ${registry} has no content for ${digest}`,
    );
  }
  const rangeHeader = rangeHeaderOf(request, digest);
  const parsed = parseRanges(rangeHeader, bytes);
  if (parsed.type === "too-many") {
    sendFailure(response, { error: "too-many-ranges" });
    return;
  }
  if (parsed.type === "unsatisfiable") {
    const headers = { "content-range": formatUnsatisfiedRange(bytes) };
    sendFailure(response, { error: "range-unsatisfiable", headers });
    return;
  }
  const isOpenEnded = isOfWholePull(request, rangeHeader);
  const writer = new BodyWriter(response, signal);
  sending.writer = writer;
  const isOneClosedRange = parsed.type === "partial" && !isOpenEnded;
  const pull = isOneClosedRange ? watchRange(deps, found.value, parsed.range) : undefined;
  // The parts of a multipart body are read ahead, so they cannot go straight to the client.
  const asked = {
    wanted,
    permission,
    isOpenEnded,
    pull,
    writer: parsed.type === "multipart" ? null : writer,
  };
  const read = (range: ByteRange): AsyncIterable<Uint8Array> =>
    readBody(env, deps, { ...asked, range }, signal);
  const headers = headersOf(digest);
  let body: AsyncIterable<Uint8Array> | null = null;
  if (parsed.type === "multipart") {
    const multipart = multipartOf({ digest, bytes }, parsed.ranges);
    headers["content-type"] = multipart.type;
    headers["content-length"] = multipart.bytes;
    body = multipart.chunks(read, deps.readAhead);
  } else {
    const range = parsed.type === "partial" ? parsed.range : { start: 0, end: bytes };
    headers["content-length"] = range.end - range.start;
    if (parsed.type === "partial") headers["content-range"] = formatContentRange(range, bytes);
    if (request.method === "GET" && range.start < range.end) body = read(range);
  }
  sending.bytes = Number(headers["content-length"]);
  const writeHead = (): void => {
    if (response.headersSent) return;
    response.writeHead(parsed.type === "whole" ? 200 : 206, headers);
    pull?.served();
  };
  // A snapshotter repeats a request that gets no response, but not one whose body is late.
  if (wanted.isPart !== true) head.write = writeHead;
  if (body === null) writeHead();
  else {
    const ranges =
      parsed.type === "multipart" ? parsed.ranges : parsed.type === "partial" ? [parsed.range] : [];
    const watched = { headers: request.headers, wanted, permission };
    const ended = deps.starts.watch({ ...watched, ranges: isOpenEnded ? [] : ranges });
    const beginChunk = (): void => {
      if (response.headersSent || !pull?.isChunk()) return;
      writeHead();
      response.flushHeaders();
    };
    const timer = pull && env.clock.timer(chunkHeadersMs, beginChunk);
    await writer.write(body, writeHead).finally(() => {
      timer?.cancel();
      ended();
    });
  }
  response.end();
}

/** Adds a closed range to the pattern of its layer. */
function watchRange(
  { downloads, patterns }: BlobResponseDeps,
  { permission, wanted }: AllowedBlob,
  range: ByteRange,
): ChunkedPull & { served(): void } {
  const pattern: RangePattern = patterns.of(wanted.digest, permission.bytes);
  pattern.requested(range);
  return {
    isChunk: () => pattern.isChunk(range),
    served: () => pattern.served(range),
    downloadLayer() {
      const download = downloads.find(wanted.digest);
      // If the layer does not fit, each chunk downloads its own pieces.
      if (download?.isPartial && download.readers > 0)
        downloads.verifyWhole(download).catch(() => undefined);
    },
  };
}

/** Returns true if the range's client reads the whole blob, and checks its digest. */
function isOfWholePull({ url = "" }: IncomingMessage, range: string | undefined): boolean {
  return isOpenRange(range) || isOllamaDownload(url.split("?", 2)[1] ?? "");
}

/** Marks a request that needs no whole blob, so that a supernode does not start to read it. */
function withNeed([first, ...rest]: Candidates, request: IncomingMessage): Candidates {
  const range = rangeHeaderOf(request, first.digest);
  const isPart = range !== undefined && !isOfWholePull(request, range);
  const need = request.method === "HEAD" ? { isHead: true } : isPart ? { isPart } : {};
  return [{ ...first, ...need }, ...rest.map((other) => ({ ...other, ...need }))];
}

/** If no registry allows the blob, the outcome is the first that is not a 404. */
async function findFirst(
  access: Access,
  [wanted, next, ...rest]: Candidates,
  signal: AbortSignal,
): Promise<Result<AllowedBlob, Refusal>> {
  const first = access
    .find(wanted, signal)
    .then((found) => (found.ok ? ok({ wanted, permission: found.value }) : found));
  if (next === undefined) return await first;
  const outcome = await first.catch(() => null);
  if (outcome?.ok === true || signal.aborted) return await first;
  const later = findFirst(access, [next, ...rest], signal);
  if (outcome?.error.status === 404) return await later;
  return await ((await later.catch(() => null))?.ok === true ? later : first);
}

/** `Range` applies only to a GET whose `If-Range`, if any, is the ETag (RFC 9110, section 14.2). */
function rangeHeaderOf({ headers, method }: IncomingMessage, digest: Digest): string | undefined {
  const ifRange = headers["if-range"];
  const applies = method === "GET" && (ifRange === undefined || ifRange === `"${digest}"`);
  return applies ? headers.range : undefined;
}

/** Accept-Encoding is ignored, because the digest and ranges refer to the raw bytes. */
function headersOf(digest: Digest): Record<string, string | number> {
  return {
    "accept-ranges": "bytes",
    "content-type": "application/octet-stream",
    "docker-content-digest": digest,
    etag: `"${digest}"`,
  };
}

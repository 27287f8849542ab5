// Sends a blob, or a range of it, to a container runtime. This is a hot path.

import type { IncomingMessage, ServerResponse } from "node:http";
import { type Env, IoError, withAnySignal } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import {
  computeDigest,
  type Digest,
  digestAlgorithm,
  formatContentRange,
  formatUnsatisfiedRange,
  parseRange,
} from "@sampan/oci/model";
import type { Refusal } from "../source/source.ts";
import type { BlobRequest } from "../wire/messages.ts";
import type { Access } from "./access.ts";
import { type BodyDeps, readBody } from "./body.ts";
import type { EarlyHeaders } from "./early-headers.ts";
import { credentialOf } from "./logins.ts";
import { sendFailure, sendRefusal } from "./replies.ts";
import type { Upstream } from "./target.ts";

export interface Visit {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Aborted when the container runtime disconnects. */
  readonly signal: AbortSignal;
  /** Returns a refusal as this client gets it. */
  readonly present: (refusal: Refusal) => Refusal;
}

export interface BlobResponseDeps extends BodyDeps {
  readonly access: Access;
  readonly earlyHeaders: EarlyHeaders;
}

/** Writes the best headers known so far. Null if there are none. */
interface Head {
  write: (() => void) | null;
}

/** Rejects on failure, whether or not the response has started. */
export async function sendBlob(
  env: Env,
  deps: BlobResponseDeps,
  visit: Visit,
  blob: Upstream & { readonly digest: Digest },
): Promise<void> {
  const { request, response, signal } = visit;
  const { digest, registry, repository } = blob;
  const wanted: BlobRequest = { registry, repository, digest, credential: credentialOf(request) };
  // Until the size is known, only a response with the whole blob can begin.
  const isWhole = (request.headers.range ?? "bytes=0-") === "bytes=0-";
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
  const send = (given: Visit): Promise<void> => respond(env, deps, given, { wanted, head });
  try {
    await (deadlineMs === null ? send(visit) : beginWithin(env, deadlineMs, visit, send));
  } finally {
    early?.cancel();
    if (isEarly && !response.writableEnded && !signal.aborted) deps.earlyHeaders.failed(digest);
  }
}

/** Throws IoError `stalled` if the response has no headers after `ms`. */
async function beginWithin(
  env: Env,
  ms: number,
  visit: Visit,
  send: (visit: Visit) => Promise<void>,
): Promise<void> {
  const late = new AbortController();
  const timer = env.clock.timer(ms, () => {
    if (visit.response.headersSent) return;
    late.abort(
      new IoError("stalled", `the blob has just failed, and did not begin within ${ms} ms`),
    );
  });
  try {
    await withAnySignal([visit.signal, late.signal], (signal) => send({ ...visit, signal }));
  } catch (error) {
    throw late.signal.aborted ? late.signal.reason : error;
  } finally {
    timer.cancel();
  }
}

async function respond(
  env: Env,
  deps: BlobResponseDeps,
  visit: Visit,
  { wanted, head }: { readonly wanted: BlobRequest; readonly head: Head },
): Promise<void> {
  const { request, response, signal } = visit;
  const { digest, registry } = wanted;
  const permission = await deps.access.find(wanted, signal);
  if (!permission.ok) {
    sendRefusal(response, visit.present(permission.error), "blob-unknown");
    return;
  }
  const { bytes } = permission.value;
  if (bytes === 0 && digest !== computeDigest(new Uint8Array(0), digestAlgorithm(digest))) {
    throw new IoError("spoilt", `digest mismatch: ${registry} has no content for ${digest}`);
  }
  const parsed = parseRange(request.method === "GET" ? request.headers.range : undefined, bytes);
  if (parsed.type === "unsatisfiable") {
    const headers = { "content-range": formatUnsatisfiedRange(bytes) };
    sendFailure(response, { error: "range-unsatisfiable", headers });
    return;
  }
  const isPart = parsed.type === "partial";
  const range = isPart ? parsed.range : { start: 0, end: bytes };
  const writeHead = (): void => {
    if (response.headersSent) return;
    const headers = headersOf(digest);
    headers["content-length"] = range.end - range.start;
    if (isPart) headers["content-range"] = formatContentRange(range, bytes);
    response.writeHead(isPart ? 206 : 200, headers);
  };
  head.write = writeHead;
  if (request.method === "GET" && range.start < range.end) {
    const isOpenEnded = /-\s*$/.test(request.headers.range ?? "");
    const read = { wanted, permission: permission.value, range, isOpenEnded };
    const body = readBody(env, deps, read, signal);
    await sendBody(visit, writeHead, body);
  } else writeHead();
  response.end();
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

/** Delays the headers until the first chunk, so an early failure can still set the status. */
async function sendBody(
  { response, signal }: Visit,
  writeHead: () => void,
  body: AsyncIterable<Uint8Array>,
): Promise<void> {
  let sent: Promise<void> = Promise.resolve();
  for await (const chunk of body) {
    writeHead();
    await sent;
    sent = unlessAborted(write(response, chunk), signal);
    // Awaited later. This prevents an unhandled rejection if the body fails first.
    sent.catch(() => undefined);
  }
  await sent;
}

function write(response: ServerResponse, chunk: Uint8Array): Promise<void> {
  return new Promise((resolve) => {
    response.write(chunk, () => resolve());
  });
}

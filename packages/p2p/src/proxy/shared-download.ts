// Answers a GET request with the origin's head and the swarm's body. The proxy first sends the
// client's own request, so that no caller sees the headers of another's response.

import { type Env, errorMessage } from "@sampan/env";
import { formatContentRange, parseRange } from "@sampan/oci/model";
import type { HttpClient, HttpResponse } from "@sampan/oci/remote";
import { redactUrl } from "../files/file-request.ts";
import type { FileInfo, FileSource } from "../files/file-source.ts";
import { createGetFile } from "../files/http-requests.ts";
import { signatureOf } from "../files/signed-urls.ts";
import {
  answersClient,
  bodyDigests,
  type Head,
  headOf,
  isWorthSharing,
  mayWorkOnce,
  sendFirst,
} from "./first-request.ts";
import {
  forward,
  hasBody,
  type OriginRequest,
  type ProxyExchange,
  type Reply,
  relay,
  requestHeaders,
  valueIn,
} from "./forward.ts";

export interface DownloadDeps {
  readonly http: HttpClient;
  readonly files: FileSource;
  /** Describes files. What the swarm cannot supply is cheaper to forward. */
  readonly filesFromSwarm: FileSource;
  readonly filteredQueryParams: readonly string[];
}

const conditions = /^if-(?!range$)/;

export function isPlainGet({ method, request }: ProxyExchange): boolean {
  return method === "GET" && !hasBody(request) && !request.headers.range?.includes(",");
}

/**
 * Forwards the request if the file cannot be shared. `referrer` was redirected to this URL, and can
 * get a new one if this one works only once.
 */
export async function download(
  env: Env,
  deps: DownloadDeps,
  exchange: ProxyExchange,
  referrer: OriginRequest | null,
): Promise<Reply> {
  const { request, url, signal } = exchange;
  const own = { url, headers: requestHeaders(request) };
  const isProbe = [own, referrer ?? own].some(
    (each) => !mayWorkOnce(each.url, deps.filteredQueryParams),
  );
  const first = sendFirst(env.clock, deps.http, exchange, isProbe);
  const response = await first.timely;
  // An unread response costs the origin only a socket buffer.
  const isKept = !isProbe || (response !== null && answersClient(response));
  if (response !== null && isKept && !isWorthSharing(response)) return relay(response);
  try {
    signal.throwIfAborted();
    const head = response && (await headOf(response, isKept));
    const reply = await readShared(deps, exchange, own, head);
    first.close();
    return reply;
  } catch (error) {
    signal.throwIfAborted();
    const fields = { url: redactUrl(url), reason: errorMessage(error) };
    env.log.info("forwarding a download that matches a proxy rule", fields);
  }
  const kept = isKept ? await first.response : null;
  if (kept !== null) return relay(kept);
  first.close();
  if (referrer === null || response?.status !== 206) return await forward(deps.http, exchange);
  return await forwardOrRenew(env, deps.http, exchange, { ...referrer, probe: response });
}

/**
 * Follows the redirect again if the probe has used up its target. Another user at the client's
 * address may have sent the referrer, so the client gets only the file that it probed, and no cookie.
 */
async function forwardOrRenew(
  env: Env,
  http: HttpClient,
  exchange: ProxyExchange,
  { probe, ...referrer }: OriginRequest & { readonly probe: HttpResponse },
): Promise<Reply> {
  const { request, url, signal } = exchange;
  const sent = requestHeaders(request);
  const headers = Object.fromEntries(sent);
  const direct = await http.send({ method: "GET", url, headers, repeatable: true, signal });
  if (direct.status < 400 || direct.status === 416) return relay(direct);
  const extra = Object.fromEntries(sent.filter(([name]) => /^(if-)?range$/.test(name)));
  const renewed = await createGetFile(env, http, null)({ ...referrer, extra, signal });
  if (!renewed.ok) return relay(direct);
  const { response } = renewed.value;
  const isSame =
    renewed.value.url.origin === url.origin && versionOf(response) === versionOf(probe);
  (isSame ? direct : response).discard();
  if (!isSame) return relay(direct);
  const reply = relay(response);
  return { ...reply, headers: reply.headers.filter(([name]) => !/^set-cookie$/i.test(name)) };
}

function versionOf(response: HttpResponse): string {
  const bytes =
    response.header("content-range")?.split("/")[1] ?? response.header("content-length");
  return `${bytes} ${response.header("etag")}`;
}

/** Throws the reason if the file cannot be shared. */
async function readShared(
  { files, filesFromSwarm, filteredQueryParams }: DownloadDeps,
  { request, signal }: ProxyExchange,
  { url, headers: sent }: OriginRequest,
  head: Head | null,
): Promise<Reply> {
  if (head === null && sent.some(([name]) => conditions.test(name))) {
    throw new Error("only the origin can answer a conditional request");
  }
  const file = {
    url: url.href,
    headers: sent.filter(([name]) => !/^(accept-encoding|if-.*|range)$/.test(name)),
    filteredQueryParams: [...filteredQueryParams, ...signatureOf(url).params],
  };
  const found = await filesFromSwarm.stat(file, signal);
  if (!found.ok) throw new Error(found.error.message);
  const info = found.value;
  const { bytes } = info;
  if (bytes === null || info.version === null) throw new Error("the file has no size or version");
  if (head !== null && !describes(head, info)) throw new Error("the swarm has another version");

  const isCurrent = matchesVersion(request.headers["if-range"], info);
  const asked = parseRange(isCurrent ? request.headers.range : undefined, bytes);
  const isWhole = asked.type === "whole";
  const headers = (head?.headers ?? Object.entries(info.headers)).filter(
    ([name]) => !/^content-(length|range)$/i.test(name) && (isWhole || !bodyDigests.test(name)),
  );
  if (valueIn(headers, "accept-ranges") === undefined) headers.push(["Accept-Ranges", "bytes"]);
  if (asked.type === "unsatisfiable") {
    headers.push(["Content-Range", `bytes */${bytes}`], ["Content-Length", "0"]);
    return { route: "swarm", status: 416, headers, body: [] };
  }
  const range = asked.type === "partial" ? asked.range : { start: 0, end: bytes };
  const read = await files.read(file, info, { ...range, mayReuseChunks: true }, signal);
  if (!read.ok) throw new Error(read.error.message);
  if (!isWhole) headers.push(["Content-Range", formatContentRange(range, bytes)]);
  headers.push(["Content-Length", `${range.end - range.start}`]);
  const body = await started(exactly(range.end - range.start, read.value));
  return { route: "swarm", status: isWhole ? 200 : 206, headers, body };
}

/** A body of another length must break the connection, or it would corrupt the next response. */
async function* exactly(
  bytes: number,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let left = bytes;
  for await (const chunk of chunks) {
    left -= chunk.length;
    if (left < 0) break;
    yield chunk;
  }
  if (left !== 0) throw new Error(`the body does not have the announced ${bytes} bytes`);
}

/** Waits for the first chunk, so that the request can still be forwarded if none comes. */
async function started(chunks: AsyncIterable<Uint8Array>): Promise<AsyncIterable<Uint8Array>> {
  const iterator = chunks[Symbol.asyncIterator]();
  const first = await iterator.next();
  return (async function* () {
    try {
      for (let next = first; next.done !== true; next = await iterator.next()) yield next.value;
    } finally {
      await iterator.return?.();
    }
  })();
}

function describes({ bytes, headers }: Head, info: FileInfo): boolean {
  const validator = info.headers["etag"]?.startsWith('"') ? [] : ["last-modified"];
  const compared = ["etag", "content-encoding", ...validator];
  return (
    bytes === info.bytes && compared.every((name) => valueIn(headers, name) === info.headers[name])
  );
}

/** If-Range needs an exact match of a strong validator (RFC 9110, section 13.1.5). */
function matchesVersion(condition: string | string[] | undefined, { headers }: FileInfo): boolean {
  if (condition === undefined) return true;
  return condition === headers[String(condition).startsWith('"') ? "etag" : "last-modified"];
}

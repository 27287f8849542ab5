// Answers a GET request with the origin's head and the swarm's body. The proxy first sends the
// client's own request for one byte, so that no caller sees the headers of another's response.

import { createHash } from "node:crypto";
import { type Env, errorMessage } from "@sampan/env";
import { formatContentRange, parseContentRange, parseRange } from "@sampan/oci/model";
import type { HttpClient, HttpResponse } from "@sampan/oci/remote";
import { redactUrl } from "../files/file-request.ts";
import type { FileInfo, FileSource } from "../files/file-source.ts";
import { drop } from "../files/http-requests.ts";
import { signatureOf } from "../files/signed-urls.ts";
import {
  forward,
  type Header,
  hasBody,
  type ProxyExchange,
  type Reply,
  relay,
  requestHeaders,
  responseHeaders,
  valueIn,
} from "./forward.ts";

export interface DownloadDeps {
  readonly http: HttpClient;
  readonly files: FileSource;
  readonly filteredQueryParams: readonly string[];
}

/** The origin's description of the whole file, for this client. */
interface Head {
  readonly bytes: number;
  readonly headers: readonly Header[];
}

/** After this long the origin counts as unreachable from this node. A supernode may reach it. */
const probeMs = 15_000;
/** The added range may be the cause of these statuses, as when a signature covers it. */
const rangeErrors: readonly number[] = [400, 403, 405, 406, 416, 500, 501];
/** A complete response up to this size is cheaper to relay than to request again. */
const relayedBytesMax = 64 * 1024;
/** These headers describe the bytes of one response, which may be a part of the file. */
const bodyDigests = /^content-(digest|md5)$/i;
const conditions = /^if-(?!range$)/;

export function isPlainGet({ method, request }: ProxyExchange): boolean {
  return method === "GET" && !hasBody(request) && !request.headers.range?.includes(",");
}

/** Forwards the request if the file cannot be shared. */
export async function download(
  env: Env,
  deps: DownloadDeps,
  exchange: ProxyExchange,
): Promise<Reply> {
  const probed = await probe(env, deps.http, exchange);
  if (probed !== null && isFinal(probed)) return relay(probed);
  try {
    return await readShared(deps, exchange, probed && (await headOf(probed)));
  } catch (error) {
    exchange.signal.throwIfAborted();
    const fields = { url: redactUrl(exchange.url), reason: errorMessage(error) };
    env.log.info("forwarding a download that matches a proxy rule", fields);
    return await forward(deps.http, exchange);
  }
}

/** Returns null if this node cannot reach the origin. */
async function probe(
  { clock }: Env,
  http: HttpClient,
  exchange: ProxyExchange,
): Promise<HttpResponse | null> {
  const { request, url } = exchange;
  const { "if-range": _, ...own } = Object.fromEntries(requestHeaders(request));
  const headers = { ...own, range: "bytes=0-0", "accept-encoding": "identity" };
  const stop = new AbortController();
  exchange.signal.addEventListener("abort", () => stop.abort(), { once: true });
  const timer = clock.timer(probeMs, () => stop.abort());
  try {
    return await http.send({ method: "GET", url, headers, repeatable: true, signal: stop.signal });
  } catch {
    exchange.signal.throwIfAborted();
    return null;
  } finally {
    timer.cancel();
  }
}

/** Returns true if the probe's response also answers the client's request, as a redirect does. */
function isFinal(response: HttpResponse): boolean {
  const { status } = response;
  if (status !== 200) return status !== 206 && !rangeErrors.includes(status);
  if (response.header("content-range") !== null) return false;
  const validator = response.header("etag") ?? response.header("last-modified");
  return validator === null || Number(response.header("content-length")) <= relayedBytesMax;
}

async function headOf(response: HttpResponse): Promise<Head> {
  const { status } = response;
  const headers = responseHeaders(response);
  const part = parseContentRange(response.header("content-range") ?? "");
  if (status !== 206 || !part.ok || part.value.size === null) {
    drop(response);
    if (status !== 200 || part.ok) throw new Error(`a range request returned HTTP ${status}`);
    return { bytes: Number(response.header("content-length")), headers };
  }
  // In a partial response, some servers give the digest of the part and others that of the file.
  const body = await response.bytes(relayedBytesMax);
  const isOfPart = ([name, value]: Header): boolean =>
    bodyDigests.test(name) &&
    ["md5", "sha256", "sha512"].some((algorithm) =>
      value.includes(createHash(algorithm).update(body).digest("base64")),
    );
  return { bytes: part.value.size, headers: headers.filter((header) => !isOfPart(header)) };
}

/** Throws the reason if the file cannot be shared. */
async function readShared(
  { files, filteredQueryParams }: DownloadDeps,
  { request, url, signal }: ProxyExchange,
  head: Head | null,
): Promise<Reply> {
  const sent = requestHeaders(request);
  if (head === null && sent.some(([name]) => conditions.test(name))) {
    throw new Error("only the origin can answer a conditional request");
  }
  const file = {
    url: url.href,
    headers: sent.filter(([name]) => !/^(accept-encoding|if-.*|range)$/.test(name)),
    filteredQueryParams: [...filteredQueryParams, ...signatureOf(url).params],
  };
  const found = await files.stat(file, signal);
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
  const read = await files.read(file, info, range, signal);
  if (!read.ok) throw new Error(read.error.message);
  if (!isWhole) headers.push(["Content-Range", formatContentRange(range, bytes)]);
  headers.push(["Content-Length", `${range.end - range.start}`]);
  return { route: "swarm", status: isWhole ? 200 : 206, headers, body: await started(read.value) };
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

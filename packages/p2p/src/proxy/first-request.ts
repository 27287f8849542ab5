// The proxy's own request for a shared file, which gets the status and headers for this client. It
// asks for one byte, unless the URL may work only once.

import { createHash } from "node:crypto";
import type { Clock } from "@sampan/env";
import { parseContentRange } from "@sampan/oci/model";
import type { HttpClient, HttpResponse } from "@sampan/oci/remote";
import { signatureOf } from "../files/signed-urls.ts";
import { type Header, type ProxyExchange, requestHeaders, responseHeaders } from "./forward.ts";

/** The origin's description of the whole file, for this client. */
export interface Head {
  readonly bytes: number;
  readonly headers: readonly Header[];
}

export interface FirstRequest {
  /** Null if the request fails. */
  readonly response: Promise<HttpResponse | null>;
  /** Also null if the response is late. */
  readonly timely: Promise<HttpResponse | null>;
  close(): void;
}

/** After this long the origin may be unreachable from this node. A supernode may reach it. */
const lateMs = 15_000;
/** The added range may be the cause of these statuses, as when a signature covers it. */
const rangeErrors: readonly number[] = [400, 403, 405, 406, 416, 500, 501];
/** A complete response up to this size is cheaper to relay than to request again. */
const relayedBytesMax = 64 * 1024;
/** These headers describe the bytes of one response, which may be a part of the file. */
export const bodyDigests = /^content-(digest|md5)$/i;
/** Common parameters that hold no token. */
const plainParams = /^(alt|arch|dl|download|format|os|raw|ref|rev(ision)?|tag|v|version(id)?)$/i;

/** True if the URL may hold a token. Presigned URLs, commit IDs and digests work repeatedly. */
export function mayWorkOnce(url: URL, filteredQueryParams: readonly string[]): boolean {
  if (signatureOf(url).params.length > 1) return false;
  const isToken = (part: string): boolean =>
    /^[\w=-]{16,}$/.test(part) && !/^([a-z_-]+|[\da-f]{40}|[\da-f]{64})$/.test(part);
  return (
    [...url.searchParams.keys()].some(
      (name) => !plainParams.test(name) && !filteredQueryParams.includes(name),
    ) || url.pathname.split("/").some(isToken)
  );
}

export function sendFirst(
  clock: Clock,
  http: HttpClient,
  { request, url, signal }: ProxyExchange,
  isProbe: boolean,
): FirstRequest {
  const headers = Object.fromEntries(requestHeaders(request));
  headers["accept-encoding"] = "identity";
  if (isProbe) {
    headers["range"] = "bytes=0-0";
    delete headers["if-range"];
  }
  const stop = new AbortController();
  const close = (): void => stop.abort();
  signal.addEventListener("abort", close, { once: true });
  const response = http
    .send({ method: "GET", url, headers, repeatable: true, signal: stop.signal })
    .catch(() => null);
  const timely = new Promise<HttpResponse | null>((resolve) => {
    const timer = clock.timer(lateMs, () => resolve(null));
    void response.then(resolve).then(() => timer.cancel());
  });
  return { response, timely, close };
}

/** True if a probe's response also answers the client's request, as a redirect does. */
export function answersClient(response: HttpResponse): boolean {
  const { status } = response;
  if (status === 200) return response.header("content-range") === null;
  return status !== 206 && !rangeErrors.includes(status);
}

export function isWorthSharing(response: HttpResponse): boolean {
  return (
    [200, 206].includes(response.status) &&
    (response.header("etag") ?? response.header("last-modified")) !== null &&
    Number(response.header("content-length")) > relayedBytesMax
  );
}

/** Leaves the body unread if it `isKept` for the client. Throws if there is no file's head. */
export async function headOf(response: HttpResponse, isKept: boolean): Promise<Head> {
  const { status } = response;
  const headers = responseHeaders(response);
  const part = parseContentRange(response.header("content-range") ?? "");
  if (status !== 206 || !part.ok || part.value.size === null) {
    if (status !== 200 || part.ok) throw new Error(`a range request returned HTTP ${status}`);
    return { bytes: Number(response.header("content-length")), headers };
  }
  // In a partial response, some servers give the digest of the part and others that of the file.
  const body = isKept ? null : await response.bytes(relayedBytesMax);
  const isOfPart = ([name, value]: Header): boolean =>
    bodyDigests.test(name) &&
    ["md5", "sha256", "sha512"].some(
      (hash) => body === null || value.includes(createHash(hash).update(body).digest("base64")),
    );
  return { bytes: part.value.size, headers: headers.filter((header) => !isOfPart(header)) };
}

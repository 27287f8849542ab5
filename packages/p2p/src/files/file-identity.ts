// Decides which requests are for the same file. Pure.

import { createHash } from "node:crypto";
import type { FileInfo, FileRequest } from "./file-source.ts";
import { signatureOf } from "./signed-urls.ts";

/** Headers that differ among callers but select content only if the response's Vary says so. */
const incidentalHeaders: readonly RegExp[] = [
  /(^|-)(correlation|invocation|span|trace)-?id$/,
  /^(x-)?((amzn?|goog|ms)-)?(client-)?req(uest)?-?id$/,
  /(^|-)(baggage|idempotency-(key|token)|trace(-bin|-context|parent|state)?|user-agent)$/,
  /^(b3|newrelic|ot-tracer|sw8|uberctx|x-b3|x-datadog|x-dynatrace|x-instana|x-newrelic|x-ot)(-|$)/,
  /^(amz-sdk-(request|retry)|request-context|x-goog-api-client|x-request-start)$/,
  /^(cache-control|date|pragma|priority|referer|via|x-amz-date|x-ms-date)$/,
];

export interface FilteredUrl {
  /** The URL with its login, and with the values of the filtered parameters removed. */
  readonly url: string;
  /** The filtered parameters that occur in the URL. */
  readonly names: readonly string[];
}

/**
 * A filtered parameter keeps its name and place, so a URL cannot become another caller's URL by
 * having a parameter that the other lacks. A known signature leaves only the name of its scheme,
 * because signers differ in the order of its parameters and in the optional ones.
 */
export function filterUrl(file: FileRequest): FilteredUrl {
  const url = new URL(file.url);
  const filtered = new Set(file.filteredQueryParams);
  const signature = signatureOf(url);
  const names = new Set<string>();
  const parts = url.search.slice(1).split("&");
  const kept = parts.flatMap((part) => {
    const [name = ""] = new URLSearchParams(`&${part}`).keys();
    if (name === "" || !filtered.has(name)) return part;
    names.add(name);
    return signature.params.includes(name) ? [] : part.split("=", 1);
  });
  url.hash = "";
  url.search = "";
  const scheme = kept.length < parts.length ? `#${signature.markers}` : "";
  return { url: `${url.href}?${kept.join("&")}${scheme}`, names: [...names].sort() };
}

/** Returns a cache key that covers the whole request, including its credentials. */
export function requestKey(file: FileRequest): string {
  return hashOf([file.url, file.headers, filterUrl(file).names]).toString("base64");
}

/**
 * Returns a hash of everything that selects the content. That includes the credentials, because an
 * origin may give each user a different file with the same size and version. `sample` is a hash of
 * parts of the content, or empty.
 */
export function contentKey(file: FileRequest, info: FileInfo, sample: string): Uint8Array {
  const vary = (info.headers["vary"] ?? "").toLowerCase().split(/[\s,]+/);
  const selectsContent = (name: string): boolean =>
    vary.includes(name) || vary.includes("*") || !incidentalHeaders.some((each) => each.test(name));
  const headers = file.headers
    .map(([name, value]) => [name.toLowerCase(), value] as const)
    .filter(([name]) => selectsContent(name))
    // Most clients send this value, which means the same as no header (RFC 9110, section 12.5.1).
    .filter(([name, value]) => name !== "accept" || value !== "*/*")
    .map(([name, value]) => [name, name === "authorization" ? signerOf(value) : value] as const)
    .sort(([a], [b]) => Number(a > b) - Number(a < b));
  const { url, names } = filterUrl(file);
  const { params } = signatureOf(new URL(file.url));
  const named = { url, names: names.filter((name) => !params.includes(name)) };
  return hashOf([named, headers, info.version, info.bytes, sample]);
}

/** The AWS SDKs sign each request separately, so only the access key identifies the caller. */
function signerOf(authorization: string): string {
  return /^AWS4-HMAC-SHA256 Credential=[^/,]+\//.exec(authorization)?.[0] ?? authorization;
}

function hashOf(value: unknown): Buffer {
  return createHash("sha256").update(JSON.stringify(value)).digest();
}

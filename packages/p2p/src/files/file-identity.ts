// Decides which requests are for the same file. Pure.

import { hash } from "node:crypto";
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
 * having a parameter that the other lacks. Only those in `omitted` leave no trace.
 */
export function filterUrl(file: FileRequest, omitted: readonly string[] = []): FilteredUrl {
  const url = new URL(file.url);
  // A URL without a query or a fragment is common, and has nothing to filter.
  if (!/[?#]/.test(url.href)) return { url: `${url.href}?`, names: [] };
  const filtered = new Set(file.filteredQueryParams);
  const names = new Set<string>();
  const parts = url.search.slice(1).split("&");
  const kept = parts.flatMap((part) => {
    const [name = ""] = new URLSearchParams(`&${part}`).keys();
    if (name === "" || !filtered.has(name)) return part;
    if (omitted.includes(name)) return [];
    names.add(name);
    return part.split("=", 1);
  });
  url.hash = "";
  url.search = "";
  return { url: `${url.href}?${kept.join("&")}`, names: [...names].sort() };
}

/** Each step of a download asks for the key. */
const requestKeys = new WeakMap<FileRequest, string>();

/** Returns a cache key that covers the whole request, including its credentials. */
export function requestKey(file: FileRequest): string {
  return requestKeys.getOrInsertComputed(file, () =>
    hashOf([file.url, file.headers, filterUrl(file).names]).toString("base64"),
  );
}

/**
 * Returns a hash of everything that selects the content. That includes the credentials, because an
 * origin may give each user a different file with the same size and version. `sample` is a hash of
 * parts of the content, or empty. A known signature leaves only the name of its scheme, because
 * signers differ in the order of its parameters and in the optional ones.
 */
export function contentKey(file: FileRequest, info: FileInfo, sample: string): Uint8Array {
  const { markers, params } = signatureOf(new URL(file.url));
  const scheme = params.some((name) => file.filteredQueryParams.includes(name)) ? markers : [];
  const headers = contentHeaders(file, info);
  return hashOf([filterUrl(file, params), scheme, headers, info.version, info.bytes, sample]);
}

/** Returns the hash behind a file's ID. Caches and other supernodes depend on its format. */
export function idKey(file: FileRequest, info: FileInfo, sample: string): Uint8Array {
  const url = filterUrl(file);
  const headers = contentHeaders(file, info);
  return hashOf([url, headers, info.version, info.bytes, url.names.length > 0 ? sample : ""]);
}

function contentHeaders(file: FileRequest, info: FileInfo): FileRequest["headers"] {
  const vary = (info.headers["vary"] ?? "").toLowerCase().split(/[\s,]+/);
  const selectsContent = (name: string): boolean =>
    vary.includes(name) || vary.includes("*") || !incidentalHeaders.some((each) => each.test(name));
  const headers = file.headers
    .map(([name, value]) => [name.toLowerCase(), value] as const)
    .filter(([name]) => selectsContent(name))
    // Most clients send this value, which means the same as no header (RFC 9110, section 12.5.1).
    .filter(([name, value]) => name !== "accept" || value !== "*/*")
    .map(([name, value]) => [name, name === "authorization" ? signerOf(value) : value] as const);
  return headers.sort(([a], [b]) => Number(a > b) - Number(a < b));
}

/** The AWS SDKs sign each request separately, so only the access key identifies the caller. */
function signerOf(authorization: string): string {
  return /^AWS4-HMAC-SHA256 Credential=[^/,]+\//.exec(authorization)?.[0] ?? authorization;
}

function hashOf(value: unknown): Buffer {
  return hash("sha256", JSON.stringify(value), "buffer");
}

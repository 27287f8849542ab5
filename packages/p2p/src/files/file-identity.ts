// Decides which requests are for the same file. Pure.

import { createHash } from "node:crypto";
import type { FileInfo, FileRequest } from "./file-source.ts";

/** Headers that differ among callers but select content only if the response's Vary says so. */
const incidentalHeaders: readonly string[] = [
  "referer",
  "traceparent",
  "tracestate",
  "user-agent",
  "x-request-id",
];

export interface FilteredUrl {
  /** The URL with its login, and with the values of the filtered parameters removed. */
  readonly url: string;
  /** The filtered parameters that occur in the URL. */
  readonly names: readonly string[];
}

/**
 * A filtered parameter keeps its name and place, so a URL cannot become another caller's URL by
 * having a parameter that the other lacks. The rest of the query stays exactly as it was sent.
 */
export function filterUrl(file: FileRequest): FilteredUrl {
  const url = new URL(file.url);
  const filtered = new Set(file.filteredQueryParams);
  const names = new Set<string>();
  const parts = url.search.slice(1).split("&");
  const kept = parts.map((part) => {
    const [name = ""] = new URLSearchParams(`&${part}`).keys();
    if (name === "" || !filtered.has(name)) return part;
    names.add(name);
    return part.split("=", 1)[0];
  });
  url.hash = "";
  url.search = "";
  return { url: `${url.href}?${kept.join("&")}`, names: [...names].sort() };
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
  const vary = (info.headers["vary"] ?? "").toLowerCase();
  const headers = file.headers
    .map(([name, value]) => [name.toLowerCase(), value] as const)
    .filter(([name]) => !incidentalHeaders.includes(name) || vary.includes(name) || vary === "*")
    // Most clients send this value, which means the same as no header (RFC 9110, section 12.5.1).
    .filter(([name, value]) => name !== "accept" || value !== "*/*")
    .sort(([a], [b]) => Number(a > b) - Number(a < b));
  return hashOf([filterUrl(file), headers, info.version, info.bytes, sample]);
}

function hashOf(value: unknown): Buffer {
  return createHash("sha256").update(JSON.stringify(value)).digest();
}

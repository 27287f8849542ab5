// What the headers of a response show about a file: its size, its version and the range sent. Pure.

import { hash } from "node:crypto";
import { parseContentRange } from "@sampan/oci/model";
import type { FileInfo, FileRange } from "./file-source.ts";
import type { FileResponse } from "./http-requests.ts";

const contentHeaders: readonly string[] = [
  "cache-control",
  "content-disposition",
  "content-encoding",
  "content-language",
  "content-type",
  "etag",
  "last-modified",
  "vary",
];
/** A longer response header is treated as absent. */
const valueCharsMax = 1_024;
/**
 * A modification time has a resolution of one second, so it identifies a version only after that
 * second has passed (RFC 9110, section 8.8.2.2). The extra second excludes generated pages.
 */
export const settledMs = 2_000;

export function describe(got: FileResponse): FileInfo {
  const { response } = got;
  const headers: Record<string, string> = {};
  for (const name of contentHeaders) {
    const value = response.header(name);
    if (value !== null && value.length <= valueCharsMax) headers[name] = value;
  }
  const bytes = partOf(got)?.size ?? null;
  return { bytes, version: versionOf(got), ranges: response.status === 206, headers };
}

export function hasChanged(got: FileResponse, info: FileInfo): boolean {
  const { response } = got;
  const size = partOf(got)?.size ?? null;
  if (size !== null && info.bytes !== null && size !== info.bytes) return true;
  if (info.version === null) return false;
  const validator = validatorOf(info.version);
  const stated = response.header(validator.startsWith('"') ? "etag" : "last-modified");
  // A 206 response to If-Range may omit Last-Modified (RFC 9110, section 15.3.7).
  const current = stated ?? (response.status === 206 ? validator : "");
  return formatVersion(got, current) !== info.version;
}

/** Uses a strong ETag, or else a modification time that is old enough. */
function versionOf(got: FileResponse): string | null {
  const { response } = got;
  const etag = response.header("etag") ?? "";
  if (/^"[^"]+"$/.test(etag) && etag.length <= valueCharsMax) return formatVersion(got, etag);
  const modified = response.header("last-modified") ?? "";
  const time = Date.parse(modified);
  // Build tools and some servers give every file a time at the start of 1970.
  const isReal = time > 86_400_000 && modified.length <= valueCharsMax;
  const ageMs = Date.parse(response.header("date") ?? "") - time;
  return isReal && ageMs >= settledMs ? formatVersion(got, modified) : null;
}

/**
 * A validator is unique only for one resource, so the version also covers the path that a redirect
 * leads to. The host and query are left out, because they vary among mirrors and signatures.
 */
function formatVersion({ response, url }: FileResponse, validator: string): string {
  const weakTag = validator.startsWith('"') ? null : response.header("etag");
  const scope = hash("sha256", JSON.stringify([url.pathname, weakTag]), "hex");
  return `${scope.slice(0, 32)} ${validator}`;
}

export function validatorOf(version: string): string {
  return version.slice(version.indexOf(" ") + 1);
}

/** True if the file was modified so recently that it may still be being written. */
export function isUnsettled({ response }: FileResponse): boolean {
  const timeOf = (name: string): number => Date.parse(response.header(name) ?? "");
  return timeOf("date") - timeOf("last-modified") < settledMs;
}

export interface SentPart extends FileRange {
  /** The size of the whole file. */
  readonly size: number | null;
}

/** Returns the part of the file that is in the body, or null if the headers contradict each other. */
export function partOf({ response }: FileResponse): SentPart | null {
  const digits = /^\d{1,15}$/.exec(response.header("content-length") ?? "");
  const isChunked = response.header("transfer-encoding") !== null;
  const length = digits === null || isChunked ? null : Number(digits[0]);
  if (response.status === 416) return null;
  const part = parseContentRange(response.header("content-range") ?? "");
  // A server that compresses each range by itself sends parts that do not join.
  const isRaw = length === null && response.header("content-encoding") === null;
  // Some servers send a range with status 200.
  if (part.ok && (isRaw || length === part.value.end - part.value.start)) {
    return part.value.size === null ? null : part.value;
  }
  return response.status === 206 ? null : { start: 0, end: length, size: length };
}

export function covers(part: SentPart | null, { start, end }: FileRange): part is SentPart {
  if (part === null || part.start > start) return false;
  return part.end === part.size || (end !== null && part.end !== null && part.end >= end);
}

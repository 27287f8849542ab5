// Files on an HTTP or HTTPS server. Every response is checked against the version that `stat` saw.

import { createHash } from "node:crypto";
import { err, IoError, ok, type Result } from "@sampan/env";
import { parseContentRange } from "@sampan/oci/model";
import type { HttpResponse } from "@sampan/oci/remote";
import type { Refusal } from "../source/source.ts";
import { changedError, redactUrl, refusal } from "./file-request.ts";
import type { FileInfo, FileRange } from "./file-source.ts";
import { drop, type FileGet, type FileResponse, type GetFile } from "./http-requests.ts";
import { sliceStream } from "./slice.ts";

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

type Target = Omit<FileGet, "extra">;

/** Requests one byte instead of using HEAD, because presigned URLs are valid only for GET. */
export async function statHttp(get: GetFile, target: Target): Promise<Result<FileInfo, Refusal>> {
  const probe = { ...target, extra: { range: "bytes=0-0" } };
  let first = await get(probe);
  if (first.ok && first.value.response.status === 416) {
    // The file is empty, and only a plain response has its headers.
    drop(first.value.response);
    first = await get({ ...target, extra: {} });
  }
  if (!first.ok) return first;
  drop(first.value.response);
  if (first.value.response.status === 416) {
    return err(refusal(502, `${redactUrl(target.url)} returned HTTP 416`));
  }
  const info = describe(first.value);
  if (!first.value.redirected || info.version === null || info.bytes === 0) return ok(info);
  // A redirect that leads to another mirror each time has no stable version.
  const second = await get(probe);
  if (!second.ok) return second;
  drop(second.value.response);
  return ok(versionOf(second.value) === info.version ? info : { ...info, version: null });
}

export async function readHttp(
  get: GetFile,
  target: Target,
  info: FileInfo,
  range: FileRange,
): Promise<Result<AsyncIterable<Uint8Array>, Refusal>> {
  const { start } = range;
  const end = range.end ?? info.bytes;
  if (start === end) return ok(sliceStream([], { start: 0, end: 0 }, target.url));
  const extra: Record<string, string> = {};
  if (info.ranges && (start > 0 || end !== info.bytes)) {
    extra["range"] = `bytes=${start}-${end === null ? "" : end - 1}`;
    if (info.version !== null) extra["if-range"] = validatorOf(info.version);
  }
  const got = await get({ ...target, extra });
  if (!got.ok) return got;
  const { response } = got.value;
  try {
    if (hasChanged(got.value, info)) throw changedError(target.url);
    const offset = response.status === 206 ? partOf(got.value).start : 0;
    if (offset > start) throw invalidRange(got.value);
    const part = { start: start - offset, end: end === null ? null : end - offset };
    // A body that ends with the range is read to its end, so that the connection can be reused.
    const isExact = part.end !== null && part.end === lengthOf(response);
    return ok(sliceStream(response.stream(), isExact ? { ...part, end: null } : part, target.url));
  } catch (error) {
    drop(response);
    throw error;
  }
}

function describe(got: FileResponse): FileInfo {
  const { response } = got;
  const headers: Record<string, string> = {};
  for (const name of contentHeaders) {
    const value = response.header(name);
    if (value !== null && value.length <= valueCharsMax) headers[name] = value;
  }
  const version = versionOf(got);
  const ranges = response.status === 206;
  // A generated response may have another length the next time.
  const isGenerated = !ranges && version === null && headers["last-modified"] === undefined;
  return { bytes: isGenerated ? null : sizeOf(got), version, ranges, headers };
}

function hasChanged(got: FileResponse, info: FileInfo): boolean {
  const { response } = got;
  if (response.status === 416) return true;
  const size = sizeOf(got);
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
  const scope = createHash("sha256").update(JSON.stringify([url.pathname, weakTag]));
  return `${scope.digest("hex").slice(0, 32)} ${validator}`;
}

function validatorOf(version: string): string {
  return version.slice(version.indexOf(" ") + 1);
}

function sizeOf(got: FileResponse): number | null {
  return got.response.status === 206 ? partOf(got).size : lengthOf(got.response);
}

function lengthOf(response: HttpResponse): number | null {
  const digits = /^\d{1,15}$/.exec(response.header("content-length") ?? "");
  return digits === null ? null : Number(digits[0]);
}

function partOf(got: FileResponse): { readonly start: number; readonly size: number | null } {
  const text = got.response.header("content-range") ?? "";
  // Some servers answer a range request for an empty file with this impossible range.
  if (/^bytes 0-(-1|0)\/0$/.test(text)) return { start: 0, size: 0 };
  const part = parseContentRange(text);
  if (!part.ok) throw invalidRange(got);
  return part.value;
}

function invalidRange({ response, url }: FileResponse): IoError {
  const text = JSON.stringify(response.header("content-range")?.slice(0, 100) ?? "");
  return new IoError("protocol", `${redactUrl(url)} returned the wrong Content-Range, ${text}`);
}

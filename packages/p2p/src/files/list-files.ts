// Lists the files under an S3 prefix, an FTP directory or an HTTP index page, for a recursive
// download. The server chooses the names, so each path is checked.

import { err, IoError, ok, type Result } from "@sampan/env";
import type { Refusal } from "../source/source.ts";
import { decodeUrlPart, parseFileRequest, redactUrl, refusal } from "./file-request.ts";
import type { DirectoryEntry, FileRequest, FileSource } from "./file-source.ts";
import type { OriginSource } from "./origin-source.ts";
import { isS3Url, listS3, type S3Options } from "./s3.ts";
import { isSafeName, isSafePath, unsafeName } from "./safe-paths.ts";

/** The number of directories, or of pages of an S3 listing. */
export const pagesMax = 10_000;
const depthMax = 32;
export const pageBytesMax = 16 * 1024 * 1024;

export interface ListedFile {
  /** A relative path with `/` separators that stays inside the target directory. */
  readonly path: string;
  /** An `s3://` URL must still go through `resolveS3`. */
  readonly file: FileRequest;
}

export interface ListOptions {
  readonly origin: OriginSource;
  readonly s3: S3Options;
  /** A listing with more files is refused. */
  readonly filesMax: number;
  /** Selects files by their path. The others do not count towards `filesMax`. */
  readonly include?: ((path: string) => boolean) | undefined;
}

type Page = Result<readonly { readonly path: string; readonly url: string }[], Refusal>;

/** Returns every file or a refusal, never a part of the list. The files are sorted by path. */
export async function listFiles(
  directory: FileRequest,
  { origin, s3, filesMax, include }: ListOptions,
  signal: AbortSignal,
): Promise<Result<ListedFile[], Refusal>> {
  const refuse = (status: number, cause: string) =>
    err(refusal(status, `cannot list ${redactUrl(directory.url)}: ${cause}`));
  const pages: AsyncIterable<Page> = isS3Url(directory.url)
    ? listS3(directory.url, s3, (file) => readPage(origin, file, signal))
    : walk(origin, directory, signal);
  const files = new Map<string, ListedFile>();
  let count = 0;
  for await (const page of pages) {
    if (!page.ok) return page;
    if (++count > pagesMax) return refuse(413, `more than ${pagesMax} directories or pages`);
    for (const { path, url } of page.value) {
      if (include?.(path) === false) continue;
      if (!isSafePath(path)) return refuse(502, unsafeName(path));
      files.set(path, { path, file: { ...directory, url } });
      if (files.size > filesMax) return refuse(413, `more than ${filesMax} files`);
    }
  }
  return ok([...files.values()].sort((a, b) => (a.path < b.path ? -1 : 1)));
}

async function* walk(
  origin: OriginSource,
  directory: FileRequest,
  signal: AbortSignal,
): AsyncGenerator<Page> {
  const parsed = parseFileRequest(directory);
  if (!parsed.ok) return yield parsed;
  const root = parsed.value;
  if (!root.pathname.endsWith("/")) root.pathname += "/";
  const refuse = (status: number, cause: string) =>
    err(refusal(status, `cannot list ${redactUrl(root)}: ${cause}`));
  const queue = [{ url: root, prefix: "", depth: 0 }];
  for (const { url, prefix, depth } of queue) {
    if (depth > depthMax) return yield refuse(413, `more than ${depthMax} levels of directories`);
    const request = { ...directory, url: url.href };
    const entries = url.protocol.startsWith("ftp")
      ? await origin.listFtp(request, signal)
      : await readIndex(origin, request, signal);
    if (!entries.ok) return yield entries;
    const files = [];
    for (const { name, isDirectory } of entries.value) {
      if (!isSafeName(name)) return yield refuse(502, unsafeName(name));
      // The login and the query of the directory also apply to its entries.
      const child = new URL(url);
      child.pathname += `${encodeURIComponent(name)}${isDirectory ? "/" : ""}`;
      if (!isDirectory) files.push({ path: `${prefix}${name}`, url: child.href });
      else if (queue.length <= pagesMax) {
        queue.push({ url: child, prefix: `${prefix}${name}/`, depth: depth + 1 });
      }
    }
    yield ok(files);
  }
}

/** Returns the links of an index page that lead to the directory's own entries. */
async function readIndex(
  origin: FileSource,
  directory: FileRequest,
  signal: AbortSignal,
): Promise<Result<DirectoryEntry[], Refusal>> {
  const page = await readPage(origin, directory, signal);
  if (!page.ok) return page;
  const base = new URL(directory.url);
  const parent = decodeUrlPart(base.pathname);
  const entries = new Map<string, DirectoryEntry>();
  const links = /<a\s(?:[^<>]{0,1000}?\s)?href\s*=\s*(?:"([^"<]*)"|'([^'<]*)'|([^\s"'<>]+))/gi;
  for (const [, double, single, bare] of page.value.toString().matchAll(links)) {
    const href = decodeEntities(double ?? single ?? bare ?? "");
    const link = URL.parse(href, base.href);
    const path = decodeUrlPart(link?.pathname ?? "");
    if (link?.origin !== base.origin || !path.startsWith(parent)) continue;
    const [entry, name, slash] = /^([^/]+)(\/?)$/.exec(path.slice(parent.length)) ?? [];
    if (entry === undefined || name === undefined) continue;
    entries.set(entry, { name, isDirectory: slash === "/" });
  }
  return ok([...entries.values()]);
}

/** Decodes the escapes that index pages use in links. */
function decodeEntities(text: string): string {
  return text.replace(/&(?:amp|#(\d{2,3})|#x([\da-f]{2}));/gi, (_, decimal, hex) => {
    if (decimal === undefined && hex === undefined) return "&";
    return String.fromCharCode(decimal === undefined ? Number.parseInt(hex, 16) : Number(decimal));
  });
}

async function readPage(
  origin: FileSource,
  file: FileRequest,
  signal: AbortSignal,
): Promise<Result<Buffer, Refusal>> {
  const unknown = { bytes: null, version: null, ranges: false, headers: {} };
  const read = await origin.read(file, unknown, { start: 0, end: null }, signal);
  if (!read.ok) return read;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of read.value) {
    bytes += chunk.length;
    if (bytes > pageBytesMax) {
      throw new IoError("too-large", `${redactUrl(file.url)} is larger than ${pageBytesMax} bytes`);
    }
    chunks.push(chunk);
  }
  return ok(Buffer.concat(chunks));
}

// Lists a repository on a Hugging Face Hub as HTTP URLs with checksums. The revision is resolved
// once, so that all files come from one commit.

import { posix } from "node:path";
import { IoError } from "@sampan/env";
import { parseFileRequest, redactUrl } from "./file-request.ts";
import type { FileRequest } from "./file-source.ts";
import type { GetFile } from "./http-requests.ts";
import { type HubLocation, hubRemedy } from "./hugging-face-url.ts";
import { type ListedFile, type ListOptions, pageBytesMax, pagesMax } from "./list-files.ts";
import { isSafePath, unsafeName } from "./safe-paths.ts";

export interface HubRequest extends HubLocation {
  /** The Hub's URL without a final slash. */
  readonly endpoint: string;
  readonly token: string | null;
}

export interface HubFile extends ListedFile {
  /** Null if the Hub gives none. `prefix` is hashed before the content. */
  readonly digest: {
    readonly algorithm: string;
    readonly value: string;
    readonly prefix?: string;
  } | null;
}

export interface HubListOptions {
  readonly get: GetFile;
  /** The caller's own headers and filters, which apply to every file. */
  readonly file: Omit<FileRequest, "url">;
  /** Null if the path names one file. */
  readonly directory: Pick<ListOptions, "filesMax" | "include"> | null;
}

interface TreeEntry {
  readonly type?: unknown;
  readonly path?: unknown;
  readonly size?: unknown;
  readonly oid?: unknown;
  readonly lfs?: { readonly oid?: unknown } | null;
}

/** Returns every file or throws an IoError. Paths are relative to the listed directory. */
export async function listHubFiles(
  hub: HubRequest,
  { get, file, directory }: HubListOptions,
  signal: AbortSignal,
): Promise<{ readonly commit: string; readonly files: readonly HubFile[] }> {
  const { endpoint, repository, token, type } = hub;
  const headers = [...file.headers];
  if (token !== null && !headers.some(([name]) => name === "authorization")) {
    headers.push(["authorization", `Bearer ${token}`]);
  }
  const read = (url: string) => readJson(get, { ...file, url, headers }, signal);
  const api = `${endpoint}/api/${type}/${repository}`;
  const found = await read(`${api}/revision/${encodeURIComponent(hub.revision ?? "main")}`);
  const commit = (found.body as { sha?: unknown } | null)?.sha;
  if (!isHex(commit, 40)) throw invalid(api, "no commit");

  const root = directory === null ? posix.parse(hub.path).dir : hub.path;
  const prefix = root === "" ? "" : `${root}/`;
  const content = `${endpoint}/${type === "models" ? "" : `${type}/`}${repository}/resolve/${commit}`;
  const files = new Map<string, HubFile>();
  const tree = [`${api}/tree/${commit}`, encodeURIComponent(root)].filter(Boolean).join("/");
  let query: string | null = `?recursive=${directory !== null}`;
  for (let page = 1; query !== null; page++) {
    if (page > pagesMax) throw invalid(api, `more than ${pagesMax} pages`);
    const { body, nextQuery } = await read(`${tree}${query}`);
    if (!Array.isArray(body)) throw invalid(api, "no list of files");
    for (const entry of body as readonly (TreeEntry | null)[]) {
      if (entry?.type === "directory") continue;
      const full = entry?.path;
      if (entry === null || typeof full !== "string" || !full.startsWith(prefix)) {
        throw invalid(api, "a file without a path in the directory");
      }
      const path = full.slice(prefix.length);
      if (directory === null ? full !== hub.path : directory.include?.(path) === false) continue;
      if (!isSafePath(full)) throw new IoError("protocol", unsafeName(full));
      const url = `${content}/${full.split("/").map(encodeURIComponent).join("/")}`;
      files.set(path, { path, file: { ...file, url, headers }, digest: digestOf(entry) });
      if (directory === null) return { commit, files: [...files.values()] };
      if (files.size > directory.filesMax) {
        throw new IoError("too-large", `more than ${directory.filesMax} files; raise --max-files`);
      }
    }
    query = nextQuery;
  }
  if (directory !== null) return { commit, files: [...files.values()] };
  throw new IoError("refused", "the repository has no such file; for a directory, use --recursive");
}

/** A file in LFS or Xet storage has a SHA-256. Any other has its Git object ID. */
function digestOf({ lfs, oid, size }: TreeEntry): HubFile["digest"] {
  if (lfs) return isHex(lfs.oid, 64) ? { algorithm: "sha256", value: lfs.oid } : null;
  if (!isHex(oid, 40) || typeof size !== "number") return null;
  return { algorithm: "sha1", value: oid, prefix: `blob ${size}\0` };
}

/**
 * Only the query of the link to the next page is used. A mirror's links may name the Hub that it
 * mirrors, and the token must go to no other host.
 */
async function readJson(
  get: GetFile,
  file: FileRequest,
  signal: AbortSignal,
): Promise<{ readonly body: unknown; readonly nextQuery: string | null }> {
  const url = parseFileRequest(file);
  const got = url.ok
    ? await get({ url: url.value, headers: file.headers, extra: {}, signal })
    : url;
  if (!got.ok) throw new IoError("refused", got.error.message + hubRemedy(got.error.status));
  const { response } = got.value;
  const text = Buffer.from(await response.bytes(pageBytesMax)).toString();
  const next = /<[^<>?]*(\?[^<>]*|)>[^<]*?\brel="?next\b/.exec(response.header("link") ?? "");
  try {
    return { body: JSON.parse(text), nextQuery: next?.[1] ?? null };
  } catch {
    throw invalid(file.url, "no JSON");
  }
}

function isHex(value: unknown, digits: number): value is string {
  return typeof value === "string" && value.length === digits && /^[\da-f]+$/.test(value);
}

function invalid(url: string, what: string): IoError {
  return new IoError("protocol", `${redactUrl(url)} returned ${what}; is it a Hugging Face Hub?`);
}

// A file source in memory, for tests and simulations.

import { err, ok, type Result } from "@sampan/env";
import type { Refusal } from "../source/source.ts";
import { changedError, parseFileRequest, redactUrl, refusal } from "./file-request.ts";
import type { FileInfo, FileRequest, FileSource } from "./file-source.ts";
import { sliceStream } from "./slice.ts";

const chunkBytes = 64 * 1024;

export interface MemoryFileOptions extends Partial<FileInfo> {
  /** The Authorization header that a caller must send. */
  readonly authorization?: string;
}

export interface MemoryFileSource extends FileSource {
  /** Adds a file or replaces it with a new version. The query is not part of a file's name. */
  put(url: string, content: Uint8Array, options?: MemoryFileOptions): void;
  remove(url: string): void;
  readonly counts: { readonly stats: number; readonly reads: number; readonly bytes: number };
}

interface StoredFile {
  readonly content: Uint8Array;
  readonly info: FileInfo;
  readonly authorization: string | undefined;
}

export function createMemoryFileSource(): MemoryFileSource {
  const files = new Map<string, StoredFile>();
  const counts = { stats: 0, reads: 0, bytes: 0 };
  let versions = 0;

  const find = (file: FileRequest): Result<StoredFile, Refusal> => {
    const url = parseFileRequest(file);
    if (!url.ok) return url;
    const name = redactUrl(url.value);
    const stored = files.get(name);
    if (stored === undefined) return err(refusal(404, `${name} returned HTTP 404`));
    const sent = file.headers.find(([header]) => header === "authorization")?.[1];
    if (stored.authorization === undefined || stored.authorization === sent) return ok(stored);
    return err({ ...refusal(401, `${name} returned HTTP 401`), challenge: 'Basic realm="files"' });
  };

  return {
    counts,
    put: (url, content, { authorization, ...given } = {}) => {
      const info = { bytes: content.length, version: `v${++versions}`, ranges: true, headers: {} };
      files.set(redactUrl(url), { content, info: { ...info, ...given }, authorization });
    },
    remove: (url) => void files.delete(redactUrl(url)),
    stat: async (file, signal) => {
      signal.throwIfAborted();
      counts.stats++;
      const found = find(file);
      return found.ok ? ok(found.value.info) : found;
    },
    read: async (file, info, { start, end }, signal) => {
      signal.throwIfAborted();
      counts.reads++;
      const found = find(file);
      if (!found.ok) return found;
      if (found.value.info.version !== info.version) throw changedError(file.url);
      if (!info.ranges) counts.bytes += start;
      const content = found.value.content.subarray(start, end ?? undefined);
      const chunks = function* (): Generator<Uint8Array> {
        for (let at = 0; at < content.length; at += chunkBytes) {
          signal.throwIfAborted();
          const chunk = content.subarray(at, at + chunkBytes);
          counts.bytes += chunk.length;
          yield chunk;
        }
      };
      const length = end === null ? null : end - start;
      return ok(sliceStream(chunks(), { start: 0, end: length }, file.url));
    },
  };
}

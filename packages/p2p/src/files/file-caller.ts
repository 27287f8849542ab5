// Presents an authorized request for a file as a request for a blob, which is what swarms handle.

import { ok, type Result } from "@sampan/env";
import type { Digest } from "@sampan/oci/model";
import type { Refusal } from "../source/source.ts";
import type { BlobRequest } from "../wire/messages.ts";
import { requestKey } from "./file-identity.ts";
import type { FileInfo, FileRange, FileRequest, FileSource } from "./file-source.ts";
import { sliceStream } from "./slice.ts";

/** A file that can be shared, because its size and version are known. */
export interface SharedFileInfo extends FileInfo {
  readonly bytes: number;
  readonly version: string;
}

/** `registry/repository` is the redacted URL, and `credential` is a hash of the request. */
export interface FileCaller extends BlobRequest {
  readonly file: FileRequest;
  readonly info: SharedFileInfo;
}

export function createFileCaller(file: FileRequest, info: SharedFileInfo, id: Digest): FileCaller {
  const { host, pathname, protocol } = new URL(file.url);
  const registry = `${protocol}//${host}`;
  const credential = requestKey(file);
  return { registry, repository: pathname.slice(1), digest: id, credential, file, info };
}

export function isFileCaller(caller: BlobRequest): caller is FileCaller {
  return "file" in caller;
}

/** Reads a range. If the source supports no ranges, the bytes before it are read and dropped. */
export async function readAnyRange(
  source: FileSource,
  { file, info }: { readonly file: FileRequest; readonly info: FileInfo },
  range: FileRange,
  signal: AbortSignal,
): Promise<Result<AsyncIterable<Uint8Array>, Refusal>> {
  if (info.ranges) return await source.read(file, info, range, signal);
  const read = await source.read(file, info, { start: 0, end: null }, signal);
  return read.ok ? ok(sliceStream(read.value, range, file.url)) : read;
}

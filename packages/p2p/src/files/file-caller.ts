// Presents an authorized request for a file as a request for a blob, which is what swarms handle.

import type { Digest } from "@sampan/oci/model";
import type { BlobRequest } from "../wire/messages.ts";
import { requestKey } from "./file-identity.ts";
import type { FileInfo, FileRequest } from "./file-source.ts";

/** A file that can be shared, because its size and version are known. */
export interface SharedFileInfo extends FileInfo {
  readonly bytes: number;
  readonly version: string;
}

/**
 * Stands for the version of a file that has none, and whose URL the supernode's first request has
 * used up. The response to that request is the only copy, so it gets a swarm with a random ID.
 */
export const oneTimeVersion = "one-time";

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

/** A signature or a token may expire before the request for the last segment. */
export function mayExpire({ file }: FileCaller): boolean {
  const hasToken = file.headers.some(([name]) => /auth|cookie|token/i.test(name));
  return hasToken || new URL(file.url).search !== "";
}

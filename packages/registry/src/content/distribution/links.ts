// The URLs and `Link` headers that /v2/ returns. URLs are relative if the origin is unknown.

import type { Digest, RepositoryName } from "@sampan/oci/model";

export function blobUrl(origin: string, repository: RepositoryName, digest: Digest): string {
  return `${origin}/v2/${repository}/blobs/${digest}`;
}

export function manifestUrl(origin: string, repository: RepositoryName, digest: Digest): string {
  return `${origin}/v2/${repository}/manifests/${digest}`;
}

export function uploadUrl(origin: string, repository: RepositoryName, id: string): string {
  return `${origin}/v2/${repository}/blobs/uploads/${id}`;
}

/**
 * Returns the `Link` header for the next page (RFC 8288). It is relative, as in other registries.
 */
export function nextLink(path: string, parameters: Readonly<Record<string, string>>): string[] {
  return ["Link", `<${path}?${new URLSearchParams(parameters)}>; rel="next"`];
}

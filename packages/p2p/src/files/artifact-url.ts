// Names a manifest or a blob of a registry as a file, so that `dfget` downloads it like any other. Pure.
//
//   oci://REGISTRY/REPOSITORY/manifests/TAG or DIGEST
//   oci://REGISTRY/REPOSITORY/blobs/DIGEST
//
// The request's Authorization header is the login.

import {
  type Digest,
  isRegistryHost,
  parseDigest,
  parseReference,
  parseRepositoryName,
  type Reference,
  type RepositoryName,
} from "@sampan/oci/model";
import type { FileInfo, FileRequest } from "./file-source.ts";

export type ArtifactPart = { readonly registry: string; readonly repository: RepositoryName } & (
  | { readonly type: "manifest"; readonly reference: Reference }
  | { readonly type: "blob"; readonly digest: Digest }
);

export function isArtifactUrl({ url }: Pick<FileRequest, "url">): boolean {
  return url.startsWith("oci://");
}

export function formatArtifactUrl(
  { registry, repository }: Pick<ArtifactPart, "registry" | "repository">,
  kind: "manifests" | "blobs",
  reference: string,
): string {
  return `oci://${registry}/${repository}/${kind}/${reference}`;
}

/** Returns null if the URL is invalid. */
export function parseArtifactUrl(url: string): ArtifactPart | null {
  const [, registry = "", name = "", kind, last = ""] =
    /^oci:\/\/([^/]+)\/(.+)\/(manifests|blobs)\/([^/]+)$/.exec(url) ?? [];
  const repository = parseRepositoryName(name);
  const reference = parseReference(last);
  if (!isRegistryHost(registry) || !repository.ok || !reference.ok) return null;
  const place = { registry, repository: repository.value };
  if (kind === "manifests") return { ...place, type: "manifest", reference: reference.value };
  const digest = parseDigest(last);
  return digest.ok ? { ...place, type: "blob", digest: digest.value } : null;
}

/** The digest is the version. Only a manifest has a media type. */
export function artifactInfo(digest: string, bytes: number, mediaType?: string): FileInfo {
  const headers = mediaType === undefined ? {} : { "content-type": mediaType };
  return { bytes, version: digest, ranges: true, headers };
}

// Deletes a tag in a registry that deletes only by digest, such as distribution 2.x. Deleting the
// image would also remove its other tags and break the indexes that reference it. So the tag is
// first moved to an empty manifest that is unique to it, and that manifest is deleted.

import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { bytesSource, type RemoteRepository } from "@sampan/oci/remote";
import { type Answer, isUnsupported, type TagDeletion } from "./provider.ts";

export async function deleteTagAnywhere(
  repository: RemoteRepository,
  { tag, signal, standard }: TagDeletion,
): Answer<unknown> {
  const deleted = await standard();
  if (!isUnsupported(deleted)) return deleted;
  const exists = await repository.headManifest({ type: "tag", tag }, signal);
  if (!exists.ok) return exists;

  const empty = Buffer.from("{}");
  const blob = { mediaType: mediaTypes.ociEmpty, digest: computeDigest(empty), size: empty.length };
  const mediaType = mediaTypes.ociManifest;
  const artifactType = "application/vnd.sampan.deleted-tag.v1";
  const annotations = { "org.opencontainers.image.ref.name": tag };
  const manifest = {
    schemaVersion: 2,
    mediaType,
    artifactType,
    config: blob,
    layers: [blob],
    annotations,
  };
  const bytes = Buffer.from(JSON.stringify(manifest));
  const placeholder = { type: "digest", digest: computeDigest(bytes) } as const;

  // Move the tag only after the registry has shown that it deletes this manifest.
  const stored = await repository.putBlob(blob.digest, bytesSource(empty), signal);
  if (!stored.ok) return stored;
  for (const reference of [placeholder, { type: "tag", tag } as const]) {
    const pushed = await repository.putManifest(reference, { mediaType, bytes }, signal);
    if (!pushed.ok) return pushed;
    const removed = await repository.deleteManifest(placeholder, signal);
    if (!removed.ok) return removed;
  }
  return { ok: true, value: null };
}

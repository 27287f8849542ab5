// Finds the images that a tag needs before it may move to a new index: those of the platforms that the
// tag can serve today. Without them, the move would replace a complete image with an empty index.

import type { Reader } from "@sampan/kv/txn";
import type { Descriptor, Manifest, Platform, RepositoryName, Tag } from "@sampan/oci/model";
import { parseManifest } from "@sampan/oci/model";
import { type BlobStore, readBlobBody } from "../../base/index.ts";
import { findManifest, locateBlobs, manifestLinks } from "../../content/index.ts";

export interface TagMove {
  readonly repository: RepositoryName;
  readonly tag: Tag;
  /** The entries of the new index. */
  readonly children: readonly Descriptor[];
}

/** Further entries of an index are not considered, and further images are fetched on demand. */
const entriesMax = 500;
const imagesMax = 16;
const configBytesMax = 4 * 1024 * 1024;

/** Returns the entries of the new index that are needed and not stored. */
export async function neededChildren(
  reader: Reader,
  blobs: BlobStore,
  { repository, tag, children }: TagMove,
): Promise<Descriptor[]> {
  function areStored(entries: readonly Descriptor[]): Promise<boolean[]> {
    return manifestLinks.hasMany(
      reader,
      entries.map(({ digest }) => ({ repository, digest })),
    );
  }

  async function platformsOf(manifest: Manifest): Promise<(Partial<Platform> | null)[]> {
    if (manifest.type === "image") return [await readPlatform(reader, blobs, manifest.config)];
    const entries = manifest.children.slice(0, entriesMax);
    const stored = await areStored(entries);
    return entries.filter((_, index) => stored[index]).map(({ platform }) => platform);
  }

  const found = await findManifest(reader, repository, { type: "tag", tag });
  if (found === null) return [];
  const { content, bytes: end, mediaType } = found;
  const bytes =
    content.type === "inline"
      ? content.bytes
      : await readBlobBody(blobs.body(content.location, { start: 0, end }));
  const current = parseManifest(bytes, mediaType);
  const platforms = current.ok ? await platformsOf(current.value) : [];
  const needed = children
    .slice(0, entriesMax)
    .filter(({ platform }) => platforms.some((cached) => isSamePlatform(cached, platform)))
    .slice(0, imagesMax);
  const stored = await areStored(needed);
  return needed.filter((_, index) => !stored[index]);
}

/** Returns null if the config names no platform. */
async function readPlatform(
  reader: Reader,
  blobs: BlobStore,
  config: Descriptor,
): Promise<Partial<Platform> | null> {
  const [blob = null] = await locateBlobs(reader, [config.digest]);
  if (blob === null || blob.bytes > configBytesMax) return null;
  const bytes = await readBlobBody(blobs.body(blob.location, { start: 0, end: blob.bytes }));
  try {
    const { os, architecture, variant } = JSON.parse(Buffer.from(bytes).toString());
    return typeof os === "string" ? { os, architecture, variant } : null;
  } catch {
    return null;
  }
}

/** Attestations have the platform `unknown/unknown`, and no pull needs them. */
function isSamePlatform(cached: Partial<Platform> | null, entry: Platform | null): boolean {
  if (cached === null || entry === null) return cached === entry;
  if (entry.os === "unknown") return false;
  const isSameVariant = !cached.variant || !entry.variant || cached.variant === entry.variant;
  return cached.os === entry.os && cached.architecture === entry.architecture && isSameVariant;
}

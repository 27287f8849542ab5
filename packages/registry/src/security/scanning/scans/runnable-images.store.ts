// Finds the images that a scan of a manifest covers.

import type { Reader } from "@sampan/kv/txn";
import { type Digest, type Manifest, parseManifest } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";
import { modelFormatOf } from "../../../base/index.ts";
import {
  type ArtifactContent,
  describedManifests,
  type ManifestOf,
  readContents,
} from "../../../content/index.ts";
import { isRunnableImage } from "../scan.core.ts";

/** One transaction queues the scans of all images of an index. */
const imagesMax = 500;
const manifestsMax = 4 * imagesMax;
/** A model with more layers gets a scan, whose job reads their first bytes outside a transaction. */
const modelLayersMax = 64;

/**
 * Returns the manifest itself if it is a runnable image, and for an index the runnable images below
 * it that the repository has. A manifest that cannot be read counts as an image, so that its scan
 * fails visibly. Throws `ScanError` if the index is too large.
 */
export async function findRunnableImages(
  reader: Reader,
  content: ArtifactContent,
  { repository, digest: root }: ManifestOf,
): Promise<Digest[]> {
  const images: Digest[] = [];
  // The loop also visits the children that it adds.
  const manifests = new Set([root]);
  for (const digest of manifests) {
    const link = await describedManifests.get(reader, { repository, digest });
    if (link === null) continue;
    const found = await content.manifest(reader, { digest, ...link }, (it) => it);
    if (found === null || (await needsScan(reader, content, found))) images.push(digest);
    for (const child of found?.type === "index" ? found.children : []) manifests.add(child.digest);
    if (images.length > imagesMax || manifests.size > manifestsMax) {
      const limits = `${imagesMax} images or ${manifestsMax} manifests`;
      throw new ScanError(`cannot scan ${repository}@${root}: the index has more than ${limits}`);
    }
  }
  return images;
}

/** Larger manifests are not read together. */
const batchedBytesMax = 16 * 1024;

/**
 * Tells in two reads whether each manifest is a runnable image. The answer is null if it takes
 * `findRunnableImages`, as it does for an index, a model, and a large or unreadable manifest.
 */
export async function areRunnableImages(
  reader: Reader,
  manifests: readonly ManifestOf[],
): Promise<(boolean | null)[]> {
  const links = await describedManifests.getMany(reader, manifests);
  const small = manifests.filter((_, at) => links[at] && links[at].bytes <= batchedBytesMax);
  const digests = [...new Set(small.map(({ digest }) => digest))];
  const stored = await readContents(reader, digests);
  const contents = new Map(digests.map((digest, at) => [digest, stored[at]]));
  return manifests.map(({ digest }, at) => {
    const [link, content] = [links[at], contents.get(digest)];
    if (!link || content?.type !== "inline") return null;
    const parsed = parseManifest(content.bytes, link.mediaType);
    if (!parsed.ok || parsed.value.type === "index") return null;
    return modelFormatOf(parsed.value) === null ? isRunnableImage(parsed.value) : null;
  });
}

/** A model needs a scan if the vulnerability policy would deny it without one. */
async function needsScan(
  reader: Reader,
  content: ArtifactContent,
  manifest: Manifest,
): Promise<boolean> {
  if (manifest.type === "index" || modelFormatOf(manifest) === null)
    return isRunnableImage(manifest);
  if (manifest.layers.length > modelLayersMax) return true;
  const layers = await content.runnableLayers(reader, manifest);
  return layers === null || layers.length > 0;
}

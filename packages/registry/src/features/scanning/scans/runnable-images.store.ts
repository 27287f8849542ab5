// Finds the images that a scan of a manifest covers.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";
import { describeManifest, type ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { manifestKey } from "../../../meta/keys.ts";
import type { ArtifactContent } from "../../artifacts/artifact-content.store.ts";
import { isRunnableImage } from "../scan.core.ts";

/** One transaction queues the scans of all images of an index. */
const imagesMax = 500;
const manifestsMax = 4 * imagesMax;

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
    const link = await reader.get(manifestKey(repository, digest));
    if (link === null) continue;
    const found = await content.manifest(reader, { digest, ...describeManifest(link) }, (it) => ({
      isImage: isRunnableImage(it),
      children: it.type === "index" ? it.children.map((child) => child.digest) : [],
    }));
    if (found === null || found.isImage) images.push(digest);
    for (const child of found?.children ?? []) manifests.add(child);
    if (images.length > imagesMax || manifests.size > manifestsMax) {
      const limits = `${imagesMax} images or ${manifestsMax} manifests`;
      throw new ScanError(`cannot scan ${repository}@${root}: the index has more than ${limits}`);
    }
  }
  return images;
}

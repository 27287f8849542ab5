// Lists what a node's cache can hold of an image.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { BlobStore } from "../../base/index.ts";
import { type ManifestOf, readStoredManifest, statManifest } from "../../content/index.ts";

/** A supernode accepts no more in one removal. */
export const digestsMax = 1_280;

/** Returns the manifests and blobs of all platforms, or null if there are over `digestsMax`. */
export async function listImageDigests(
  reader: Reader,
  blobs: BlobStore,
  { repository, digest: root }: ManifestOf,
): Promise<Digest[] | null> {
  // Iterating over a set also visits the entries that are added meanwhile.
  const manifests = new Set([root]);
  const layers = new Set<Digest>();
  for (const digest of manifests) {
    const stat = await statManifest(reader, repository, { type: "digest", digest });
    const manifest = stat && (await readStoredManifest(reader, blobs, stat));
    if (manifest === null) continue;
    if (manifest.type === "index")
      for (const child of manifest.children) manifests.add(child.digest);
    else for (const blob of [manifest.config, ...manifest.layers]) layers.add(blob.digest);
    if (manifests.size + layers.size > digestsMax) return null;
  }
  return [...manifests, ...layers];
}

// Reads manifests and small blobs into memory for the API and for jobs. Content that is missing,
// unreadable or damaged is returned as null, so that it affects only its own artifact.

import type { Reader } from "@sampan/kv/txn";
import type { Descriptor, Digest, ImageManifest, Manifest } from "@sampan/oci/model";
import type { ListedManifest } from "../manifests/manifests.ts";

export interface ArtifactContent {
  /** Passes the manifest to `pick` and returns the result. The parsed manifest is not retained. */
  manifest<T>(
    reader: Reader,
    listed: ListedManifest,
    pick: (manifest: Manifest) => T,
  ): Promise<T | null>;
  /** The caller must have checked that the descriptor's size is small enough. */
  blob(reader: Reader, blob: Pick<Descriptor, "digest" | "size">): Promise<Uint8Array | null>;
  /** Returns the layers for which the vulnerability policy takes the manifest for an image. */
  runnableLayers(reader: Reader, manifest: ImageManifest): Promise<Descriptor[] | null>;
  /** Returns the blobs that are marked as damaged, missing, or of another size. It reads no bytes. */
  missingBlobs(reader: Reader, digests: readonly Digest[]): Promise<Digest[]>;
}

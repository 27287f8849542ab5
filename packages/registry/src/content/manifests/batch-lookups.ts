// Batch lookups of manifest content and blob locations. They check no repository: the caller must
// have seen that the repository links the manifest, which keeps it and its blobs stored.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { FoundBlob } from "../blobs/blob-links.ts";
import { blobRecords } from "../blobs/blob-records.ts";
import { type ManifestContent, manifestContents } from "./content-records.ts";

/**
 * Returns the contents in the order of `digests`, with null for one that is deleted or unreadable.
 */
export async function readContents(
  reader: Reader,
  digests: readonly Digest[],
): Promise<(ManifestContent | null)[]> {
  const records = await manifestContents.readable.getMany(reader, digests);
  return records.map((record) => record?.content ?? null);
}

/** Returns the blobs in the order of `digests`, with null for one that is deleted or unreadable. */
export async function locateBlobs(
  reader: Reader,
  digests: readonly Digest[],
): Promise<(FoundBlob | null)[]> {
  return (await blobRecords.readable.getMany(reader, digests)).map((blob) => {
    if (blob === null) return null;
    const { location, bytes, isDamaged } = blob;
    return { location, bytes, ...(isDamaged && { isDamaged }) };
  });
}

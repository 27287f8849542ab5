// Batch lookups of manifest content and blob locations. They check no repository: the caller must
// have seen that the repository links the manifest, which keeps it and its blobs stored.

import type { Reader } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import type { BlobLocation } from "../../blobs/blobs.ts";
import { blobKey, contentKey } from "../../meta/keys.ts";
import { readable } from "../../meta/record-bytes.ts";
import { decodeBlob } from "../blobs/blob-records.ts";
import { decodeContent, type ManifestContent } from "./content-records.ts";

/**
 * Returns the contents in the order of `digests`, with null for one that is deleted or unreadable.
 */
export async function readContents(
  reader: Reader,
  digests: readonly Digest[],
): Promise<(ManifestContent | null)[]> {
  const values = await reader.getMany(digests.map(contentKey));
  return values.map((value) => readable(value, decodeContent)?.content ?? null);
}

export interface LocatedBlob {
  readonly location: BlobLocation;
  readonly bytes: number;
  readonly isDamaged?: boolean;
}

/** Returns the blobs in the order of `digests`, with null for one that is deleted or unreadable. */
export async function locateBlobs(
  reader: Reader,
  digests: readonly Digest[],
): Promise<(LocatedBlob | null)[]> {
  const values = await reader.getMany(digests.map(blobKey));
  return values.map((value) => {
    const blob = readable(value, decodeBlob);
    if (blob === null) return null;
    const { location, bytes, isDamaged } = blob;
    return { location, bytes, ...(isDamaged && { isDamaged }) };
  });
}

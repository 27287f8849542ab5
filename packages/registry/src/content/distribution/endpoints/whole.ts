// The check before a client is told that it need not send a blob: the blob is not marked as damaged,
// and its bytes exist with the right size. It costs one stat of the file or one HEAD to the object store.
// If it fails, the client uploads the blob again, which repairs it (uploads/repair.ts).

import { withSnapshot } from "../../../base/index.ts";
import { type BlobOf, type FoundBlob, findBlob } from "../../blobs/blob-links.ts";
import type { DistributionContext } from "../context.ts";

export async function isWhole(context: DistributionContext, blob: FoundBlob): Promise<boolean> {
  if (blob.isDamaged === true) return false;
  return (await context.blobs.stat(blob.location))?.bytes === blob.bytes;
}

/** Also returns false if the repository does not have the blob. */
export async function isBlobWhole(context: DistributionContext, of: BlobOf): Promise<boolean> {
  const blob = await withSnapshot(context.store, (reader) =>
    findBlob(reader, of.repository, of.digest),
  );
  if (blob === null) return false;
  if (await isWhole(context, blob)) return true;
  if (blob.isDamaged !== true) await context.damage.report(of.digest, "size");
  return false;
}

// Decides which requests use the blob cache. Call it only after the request has found the content's record.

import { type ByteRange, uncountedHeader } from "@sampan/oci/model";
import { scannedRepositoryOf } from "../../../access/index.ts";
import type { BlobBody, BlobCache, StoredBlob } from "../../../base/index.ts";
import type { FoundBlob } from "../../blobs/blob-links.ts";
import { mayPush } from "../authorization.ts";
import type { DistributionContext } from "../context.ts";
import { type Call, headerOf } from "../request.ts";
import { isWhole } from "./whole.ts";

export function pulledBody(
  context: DistributionContext,
  call: Call,
  blob: StoredBlob,
  range: ByteRange,
): BlobBody {
  return cacheFor(context, call)?.body(blob, range) ?? context.blobs.body(blob.location, range);
}

/** Like `isWhole`, but an object that was seen recently is not looked up again. */
export function wasWhole(
  context: DistributionContext,
  call: Call,
  blob: FoundBlob,
): Promise<boolean> {
  const cache = cacheFor(context, call);
  const isStored = () => isWhole(context, blob);
  if (cache === undefined || blob.isDamaged === true) return isStored();
  return cache.isStored(blob.location, { isStored, mayPush: () => mayPush(context, call) });
}

/** Returns true if the object is gone, so that a pull gets the cache's verified copy or nothing. */
export async function isLeftToCache(
  { blobs, blobCache }: DistributionContext,
  { location, bytes }: FoundBlob,
): Promise<boolean> {
  const body = blobs.body(location, { start: 0, end: bytes });
  const isCached = blobCache !== undefined && body.type === "stream" && !body.signedUrl;
  return isCached && (await blobs.stat(location)) === null;
}

/** Replication, imports, preheats and external scanners read each blob once, and would evict the hot ones. */
function cacheFor({ blobCache }: DistributionContext, call: Call): BlobCache | undefined {
  if (blobCache === undefined || headerOf(call.request, uncountedHeader) !== null) return undefined;
  return scannedRepositoryOf(call.identity) === null ? blobCache : undefined;
}

// Decides when ranges of an uncached blob make the cache fetch all of it. A lazy pull reads only a small
// part of a layer, and must cost S3 no more than that.

import { BoundedCache } from "@sampan/env/cache";
import type { ByteRange, Digest } from "@sampan/oci/model";
import { blockBytes, type StoredBlob } from "./blocks.ts";

/** The ranges must add up to this share of the blob. */
const shareMin = 0.25;
const blobsMax = 5_000;

export class RangeTotals {
  readonly #bytes = new BoundedCache<Digest, number>({ max: blobsMax });

  /** Counts the range, and returns true if the blob is worth fetching. One block always is. */
  add({ digest, bytes }: StoredBlob, { start, end }: ByteRange): boolean {
    const total = (this.#bytes.get(digest) ?? 0) + end - start;
    this.#bytes.set(digest, total);
    return bytes <= blockBytes || total >= bytes * shareMin;
  }

  /** Call it when the fetch starts. */
  reset(digest: Digest): void {
    this.#bytes.delete(digest);
  }
}

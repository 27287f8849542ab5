// Assigns each byte that the supernode reads from an origin to at most one roll-out: the latest to have begun
// with that blob. Bytes that precede the first node's pull, as in a preheat, wait for it.

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";

export interface OriginShare {
  readBytes: number;
}

const blobsMax = 2_048;
/** A roll-out keeps a blob for this long after its last use, and bytes wait this long for a roll-out. */
const lifeMs = 3_600_000;

export class OriginShares {
  readonly #owners: BoundedCache<Digest, OriginShare>;
  readonly #unclaimed: BoundedCache<Digest, OriginShare>;

  constructor(clock: Clock) {
    this.#owners = new BoundedCache({ clock, max: blobsMax, ttlMs: lifeMs });
    this.#unclaimed = new BoundedCache({ clock, max: blobsMax, ttlMs: lifeMs });
  }

  claim(share: OriginShare, blobs: readonly Digest[]): void {
    for (const digest of blobs) {
      share.readBytes += this.#unclaimed.peek(digest)?.readBytes ?? 0;
      this.#unclaimed.delete(digest);
      this.#owners.set(digest, share);
    }
  }

  add(digest: Digest, bytes: number): void {
    const owner = this.#owners.peek(digest);
    const share = owner ?? this.#unclaimed.peek(digest) ?? { readBytes: 0 };
    share.readBytes += bytes;
    (owner === undefined ? this.#unclaimed : this.#owners).set(digest, share);
  }
}

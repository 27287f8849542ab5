// A supernode gives a receipt with each manifest that it serves, and accepts a report on an image only with
// the receipt for its exact name. So a node cannot report on an image that its clients may not pull. All
// supernodes of a cluster compute the same receipts, also after a restart.

import { timingSafeEqual } from "node:crypto";
import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { parseRepositoryName } from "@sampan/oci/model";
import type { Signer } from "../../identity/identity.ts";
import { type ImageName, imageKey, type PulledImage } from "../../wire/roll-out-messages.ts";

/** A receipt costs a signature, so it is cached. The lifetime lets it follow a rotation of the keys. */
const cache = { max: 512, ttlMs: 10_000 };

export class Receipts {
  readonly #signer: Pick<Signer, "keyedHash">;
  readonly #issued: BoundedCache<string, Uint8Array>;

  constructor(clock: Clock, signer: Pick<Signer, "keyedHash">) {
    this.#signer = signer;
    this.#issued = new BoundedCache({ ...cache, clock });
  }

  issue(name: ImageName): Uint8Array {
    const key = imageKey(name);
    const known = this.#issued.get(key);
    if (known !== undefined) return known;
    const receipt = this.#signer.keyedHash(Buffer.from(`pulled image\0${key}`));
    this.#issued.set(key, receipt);
    return receipt;
  }

  /** A name such as `a/../b` is invalid even if a registry accepts it, since it looks like one in `a`. */
  isValid(image: PulledImage): boolean {
    return (
      parseRepositoryName(image.repository).ok && isSameReceipt(this.issue(image), image.receipt)
    );
  }
}

export function isSameReceipt(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && timingSafeEqual(a, b);
}

// Temporarily denies a registry as the source of a digest for which it served wrong content. A
// mismatch shows only after a full read, so this keeps the read from being repeated.

import type { Clock } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";

const denyMs = 600_000;
/** The shorter period used if several registries supplied parts and any may be at fault. */
const denySharedMs = 60_000;
/** The oldest entry is evicted first, at the cost of one more read. */
const entriesMax = 10_000;

export class SourceDenylist {
  readonly #clock: Pick<Clock, "monotonic">;
  /** Monotonic expiry time, keyed by `registry digest`. */
  readonly #until = new BoundedCache<string, number>({ max: entriesMax });

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  /** Records that these registries supplied the whole blob and it did not match the digest. */
  add(registries: ReadonlySet<string>, digest: Digest): void {
    const until = this.#clock.monotonic() + (registries.size > 1 ? denySharedMs : denyMs);
    for (const registry of registries) this.#until.set(keyOf(registry, digest), until);
  }

  has(registry: string, digest: Digest): boolean {
    return (this.#until.peek(keyOf(registry, digest)) ?? 0) > this.#clock.monotonic();
  }
}

function keyOf(registry: string, digest: Digest): string {
  return `${registry.toLowerCase()} ${digest}`;
}

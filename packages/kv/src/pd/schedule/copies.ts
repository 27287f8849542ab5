// The regions whose replicas are being copied, and the stores that send or receive them.

import type { RegionId, StoreId } from "../../core/index.ts";

export class Copies {
  readonly #stores = new Map<RegionId, ReadonlySet<StoreId>>();
  readonly #counts = new Map<StoreId, number>();

  get size(): number {
    return this.#stores.size;
  }

  /** Yields each region with its leader's store, followed by the stores that receive it. */
  entries(): Iterable<readonly [RegionId, ReadonlySet<StoreId>]> {
    return this.#stores;
  }

  has(id: RegionId): boolean {
    return this.#stores.has(id);
  }

  /** Returns the number that `max-snapshot-count` limits. */
  countOn(store: StoreId): number {
    return this.#counts.get(store) ?? 0;
  }

  set(id: RegionId, stores: readonly StoreId[]): void {
    this.delete(id);
    this.#stores.set(id, new Set(stores));
    this.#count(id, 1);
  }

  delete(id: RegionId): void {
    this.#count(id, -1);
    this.#stores.delete(id);
  }

  #count(id: RegionId, sign: 1 | -1): void {
    for (const store of this.#stores.get(id) ?? [])
      this.#counts.set(store, this.countOn(store) + sign);
  }
}

// Tells a store's timers which regions to visit: those that are awake or have changed. The range, peers,
// term, role and log of every other region are as they were at the timer's last visit.

import type { HeldRegions } from "./held-regions.ts";
import type { RegionId } from "./region.ts";

export interface ActivityCursor {
  /**
   * Returns the regions that have been awake or changed since the last call, and at first all regions.
   * Some may not be on the store, because they have left it or await their first snapshot.
   */
  take(): ReadonlySet<RegionId>;
  /** Makes the next `take` return this region too. */
  retry(id: RegionId): void;
  close(): void;
}

export class RegionActivity {
  readonly #held: HeldRegions;
  readonly #awake = new Set<RegionId>();
  readonly #cursors = new Set<{ changed: Set<RegionId> }>();
  readonly #listeners: ((id: RegionId) => void)[] = [];

  constructor(held: HeldRegions) {
    this.#held = held;
    held.onChange((id) => this.touch(id));
  }

  get awakeCount(): number {
    return this.#awake.size;
  }

  /** The regions of a standalone store are never awake. */
  setAwake(id: RegionId, isAwake: boolean): void {
    if (isAwake) this.#awake.add(id);
    else this.#awake.delete(id);
    this.touch(id);
  }

  isAwake(id: RegionId): boolean {
    return this.#awake.has(id);
  }

  /** Calls the listener when a region wakes, begins to hibernate or is touched. */
  onChange(listener: (id: RegionId) => void): void {
    this.#listeners.push(listener);
  }

  /** Makes every timer visit the region once. */
  touch(id: RegionId): void {
    for (const { changed } of this.#cursors) changed.add(id);
    for (const listener of this.#listeners) listener(id);
  }

  follow(): ActivityCursor {
    const cursor = { changed: new Set(this.#held.all.map(({ id }) => id)) };
    this.#cursors.add(cursor);
    return {
      take: () => {
        const { changed } = cursor;
        cursor.changed = new Set();
        for (const id of this.#awake) changed.add(id);
        return changed;
      },
      retry: (id) => void cursor.changed.add(id),
      close: () => void this.#cursors.delete(cursor),
    };
  }
}

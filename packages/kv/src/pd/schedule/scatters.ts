// The regions that clients have asked to scatter, such as the new regions of a table. The scheduler
// balances each group among the stores as if there were no other regions, and then leaves it there
// for a while. The requests are in memory, so a new PD leader drops them.

import type { Clock } from "@sampan/env";
import type { RegionId } from "../../core/index.ts";

/** A scatter is given up after this long, and its result is protected until then. */
const lifeMs = 10 * 60_000;
/** At this limit, further regions are refused. */
const regionsMax = 50_000;

export interface Scatter {
  readonly regions: Set<RegionId>;
  isRunning: boolean;
  untilMs: number;
}

export class Scatters {
  readonly #clock: Clock;
  readonly #byGroup = new Map<string, Scatter>();
  readonly #byRegion = new Map<RegionId, Scatter>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Adds a region to the named group. Returns false if too many are being scattered. */
  add(group: string, region: RegionId): boolean {
    const before = this.#byRegion.get(region);
    if (before === undefined && this.#byRegion.size >= regionsMax) return false;
    before?.regions.delete(region);
    const scatter = this.#byGroup.get(group) ?? { regions: new Set(), isRunning: true, untilMs: 0 };
    scatter.regions.add(region);
    scatter.isRunning = true;
    scatter.untilMs = this.#clock.monotonic() + lifeMs;
    this.#byGroup.set(group, scatter);
    this.#byRegion.set(region, scatter);
    return true;
  }

  of(region: RegionId): Scatter | null {
    return this.#byRegion.get(region) ?? null;
  }

  /** Forgets a region that no longer exists. */
  delete(region: RegionId): void {
    this.#byRegion.get(region)?.regions.delete(region);
    this.#byRegion.delete(region);
  }

  /** Forgets the expired scatters, and returns the running ones. */
  running(): readonly Scatter[] {
    const nowMs = this.#clock.monotonic();
    for (const [group, { regions, untilMs }] of this.#byGroup) {
      if (nowMs >= untilMs) for (const id of regions) this.delete(id);
      if (regions.size === 0) this.#byGroup.delete(group);
    }
    return [...this.#byGroup.values()].filter(({ isRunning }) => isRunning);
  }
}

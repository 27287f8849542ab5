// Approximate region sizes: the size at the last scan plus the writes since. Overwrites count
// twice, so while the store is running an estimate is never too small.

import {
  type ActivityCursor,
  type HeldRegions,
  RegionActivity,
  type RegionId,
  type SplitLimits,
} from "../../core/index.ts";

export interface RegionSize {
  readonly bytes: number;
  readonly rows: number;
}

interface Growth {
  /** The size at the last scan, or null if there has been none since the store started. */
  counted: RegionSize | null;
  bytes: number;
  rows: number;
  /** The last scan failed, or a split or a measurement has outdated it. */
  isUncounted: boolean;
  /** The writes before the last scan began. */
  readonly earlier: RegionSize;
}

const nothing: RegionSize = { bytes: 0, rows: 0 };

/**
 * A region is rescanned only after writes of this fraction of a limit. Otherwise overwrites in a
 * region just below the limit would trigger constant scans. For a region that is above the limit and
 * cannot split, it is a fraction of its size.
 */
const worthCounting = 1 / 8;

export class RegionGrowth {
  readonly #byId = new Map<RegionId, Growth>();
  readonly #writes: RegionActivity;

  constructor(held: HeldRegions) {
    this.#writes = new RegionActivity(held);
    held.onChange((id) => {
      if (held.byId(id) === null) this.forget(id);
    });
  }

  /** Follows the regions that are written to or change, in a standalone store too. */
  follow(): ActivityCursor {
    return this.#writes.follow();
  }

  // hot path
  add(id: RegionId, rows: number, bytes: number): void {
    this.#writes.touch(id);
    const growth = this.#byId.get(id);
    if (growth === undefined)
      this.#byId.set(id, { counted: null, isUncounted: false, rows, bytes, earlier: nothing });
    else {
      growth.rows += rows;
      growth.bytes += bytes;
    }
  }

  /** Returns all that this store has written to the region, less an earlier result. */
  written(id: RegionId, since: RegionSize = nothing): RegionSize {
    const { bytes = 0, earlier = nothing, rows = 0 } = this.#byId.get(id) ?? {};
    return {
      bytes: Math.max(0, earlier.bytes + bytes - since.bytes),
      rows: Math.max(0, earlier.rows + rows - since.rows),
    };
  }

  /** Resets the growth. Writes during the scan may be counted twice. */
  beginCount(id: RegionId): void {
    this.#byId.set(id, {
      counted: null,
      isUncounted: false,
      rows: 0,
      bytes: 0,
      earlier: this.written(id),
    });
  }

  /** Records the scan's result. Null means that the scan failed, and the region stays due. */
  endCount(id: RegionId, counted: RegionSize | null): void {
    const growth = this.#byId.get(id);
    if (growth === undefined) return;
    if (counted === null) growth.isUncounted = true;
    else growth.counted = counted;
  }

  /** Takes a size that also reflects imports, deletions and the writes of earlier leaders. */
  measured(id: RegionId, size: RegionSize, limits: SplitLimits): void {
    const isOver = ({ bytes, rows }: RegionSize) =>
      bytes >= limits.regionBytesMax || rows >= limits.regionRowsMax;
    if (isOver(size)) this.add(id, 0, 0);
    const growth = this.#byId.get(id);
    if (growth === undefined) return;
    const counted = growth.counted ?? nothing;
    if (isOver(size)) {
      const isKnown =
        isOver(counted) && Math.abs(size.bytes - counted.bytes) < counted.bytes * worthCounting;
      growth.isUncounted ||= !isKnown;
    } else if (isOver(counted)) {
      growth.counted = null;
      this.#writes.touch(id);
    }
  }

  /** Returns whether the region may have reached a limit. */
  isDue(id: RegionId, { regionBytesMax: bytes, regionRowsMax: rows }: SplitLimits): boolean {
    const growth = this.#byId.get(id);
    return growth !== undefined && isDue(growth, { bytes, rows });
  }

  forget(id: RegionId): void {
    this.#byId.delete(id);
  }
}

function isDue({ counted, isUncounted, bytes, rows }: Growth, limits: RegionSize): boolean {
  const isFull = (limit: number, before: number | null, since: number): boolean => {
    if (since < Math.max(1, Math.floor(Math.max(limit, before ?? 0) * worthCounting))) return false;
    return before === null || before + since >= limit;
  };
  return (
    isUncounted ||
    isFull(limits.rows, counted?.rows ?? null, rows) ||
    isFull(limits.bytes, counted?.bytes ?? null, bytes)
  );
}

// Clips a client's key range to a region.

import type { Key } from "../../core/index.ts";
import type { KeyRange } from "../regions/region-guard.ts";

/** An empty bound is unbounded. Returns null if the range and the region do not overlap. */
export function clipRange(region: KeyRange, [from, to]: readonly [Key, Key]): KeyRange | null {
  const start = Buffer.compare(from, region.start) > 0 ? from : region.start;
  const isNearer = region.end === null || Buffer.compare(to, region.end) < 0;
  const end = to.length > 0 && isNearer ? to : region.end;
  return end !== null && Buffer.compare(start, end) >= 0 ? null : { start, end };
}

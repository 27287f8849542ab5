// A region's flashback state (ADR 0039). Entering and leaving it each raise the epoch version, which
// voids every write, split, merge and resolved timestamp that was decided in the other state.

import type { Timestamp } from "../timestamp.ts";
import { nextVersion } from "./merge.ts";
import type { Region } from "./region.ts";

/** Returns the region in the flashback that started at `startTs`, or in none if that is null. */
export function withFlashback(region: Region, startTs: Timestamp | null): Region {
  const next = nextVersion(region);
  return startTs === null ? next : { ...next, flashbackStartTs: startTs };
}

// Ranks stores by their free disk space, like PD's `high-space-ratio` and `low-space-ratio`.
//
//   ample   balancing may give it replicas
//   tight   it retains its replicas, and gets one only for a repair or from a full store
//   low     its replicas move to stores with ample space
//   full    it is in its reserve: it gets no replica and leads no region

export type DiskSpace = "ample" | "tight" | "low" | "full";

export interface DiskFill {
  /** The used share of the disk, from 0 to 1. */
  readonly used: number;
  readonly isFull: boolean;
}

export interface SpaceRatios {
  readonly high: number;
  readonly low: number;
}

/**
 * `leastUsed` is the share of the emptiest store. The thresholds stay above it: if all disks are
 * about equally full, a move gains nothing, and balancing must go on.
 */
export function diskSpaceOf(
  { isFull, used }: DiskFill,
  leastUsed: number,
  { high, low }: SpaceRatios,
): DiskSpace {
  if (isFull) return "full";
  const gap = low - high;
  const ampleMax = Math.max(high, leastUsed + gap / 2);
  if (used <= ampleMax) return "ample";
  return used <= ampleMax + gap ? "tight" : "low";
}

const holdingCosts = { ample: 0, tight: 0, low: 1, full: 3 } as const;
const addingCosts = { ample: 0, tight: 2, low: 4, full: 5 } as const;

/** A replica should move if it costs less on the new store than where it is. */
export function spaceCost(space: DiskSpace | undefined, isNew: boolean): number {
  return (isNew ? addingCosts : holdingCosts)[space ?? "ample"];
}

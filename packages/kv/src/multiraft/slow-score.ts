// The slow score of a node's disk, from 1 to 100 as in TiKV.
//
//   1       writes and reads are fast
//   2–79    some recent ones were slow
//   80      the disk was slow, and has not been fast for long enough
//   81–100  the disk is slow now: 81 plus the seconds of its longest recent write or read

export const bestSlowScore = 1;
/** client-go avoids a store from this score on. */
export const slowScoreMin = 80;
export const worstSlowScore = 100;

/** Up to this score, a disk shows no sign of becoming slow. */
const fastScoreMax = 20;
/** Between two slow disks, leaders move only if writes take this many seconds longer on one. */
export const scoreGapMin = 5;

export function isSlowScore(score: number): boolean {
  return score >= slowScoreMin;
}

/** Returns true if a write or read has recently taken five seconds or more. */
export function isHungScore(score: number): boolean {
  return score > slowScoreMin + scoreGapMin;
}

/** Returns true if the other disk is clearly faster than one that is slow. */
export function isFasterScore(other: number, slow: number): boolean {
  return other <= fastScoreMax || slow - Math.max(other, slowScoreMin + 1) >= scoreGapMin;
}

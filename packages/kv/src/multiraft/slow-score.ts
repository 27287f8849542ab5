// The slow score of a node's disk, from 1 to 100 as in TiKV, and the rules by which leadership moves
// between nodes. The rules compare two nodes, so leaders stay where they are if all disks are slow.
//
//   1       writes are fast
//   2–79    some recent writes were slow
//   80      the disk was slow, and has not been fast for long enough
//   81–100  the disk is slow now: 81 plus the seconds of its longest recent write

export const bestSlowScore = 1;
/** client-go avoids a store from this score on. */
export const slowScoreMin = 80;
export const worstSlowScore = 100;

/** Up to this score, a disk shows no sign of becoming slow. */
const fastScoreMax = 20;
/** Between two slow disks, leaders move only if writes take this many seconds longer on one. */
const scoreGapMin = 5;

/** What a node reports to the nodes with which it shares Raft groups. */
export interface NodeHealth {
  readonly slowScore: number;
  readonly isStopping: boolean;
}

/** Also stands for a node of a release that does not report its health. */
export const healthyNode: NodeHealth = { slowScore: bestSlowScore, isStopping: false };

export function isSlowScore(score: number): boolean {
  return score >= slowScoreMin;
}

/** Returns true if a write has recently taken five seconds or more. */
export function isHungScore(score: number): boolean {
  return score > slowScoreMin + scoreGapMin;
}

/** Returns true if the node should look for successors for its leaders. */
export function wantsToStepDown({ isStopping, slowScore }: NodeHealth): boolean {
  return isStopping || slowScore > slowScoreMin;
}

/** Returns true if a leader that wants to step down would do better on the other node. */
export function isBetterLeader(other: NodeHealth, own: NodeHealth): boolean {
  if (other.isStopping) return false;
  if (own.isStopping) return !isHungScore(other.slowScore);
  if (other.slowScore <= fastScoreMax) return true;
  return own.slowScore - Math.max(other.slowScore, slowScoreMin + 1) >= scoreGapMin;
}

/** Returns true if a leader may obey a request to transfer its leadership to the other node. */
export function mayTakeLeader(other: NodeHealth, own: NodeHealth): boolean {
  if (other.isStopping) return false;
  if (!isSlowScore(other.slowScore)) return true;
  return isSlowScore(own.slowScore) && other.slowScore - own.slowScore < scoreGapMin;
}

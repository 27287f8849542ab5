// The steps that bring a region to given stores, for an operator or a move of a hot region. As in
// region/next-operator.ts, the region stays available if the steps stop at any point.

import { isJoint, staysVoter } from "../region/change-peers.ts";
import type { OperatorPlan, ReportedRegion } from "../region/next-operator.ts";
import type { Peer, Region, StoreId } from "../region/region.ts";
import type { AreSiblings } from "./hosts.ts";

export interface RegionGoal {
  readonly voters: readonly StoreId[];
  readonly learners: readonly StoreId[];
  /** One of the voters, or null for any. */
  readonly leader: StoreId | null;
}

/** Returns the goal that the region already meets. */
export function currentGoal({ peers }: Region): RegionGoal {
  return {
    voters: peers.filter(staysVoter).map(({ storeId }) => storeId),
    learners: peers.filter((peer) => !staysVoter(peer)).map(({ storeId }) => storeId),
    leader: null,
  };
}

/** Returns the goal with one store in the place of another. */
export function withPeerMoved(goal: RegionGoal, from: StoreId, to: StoreId): RegionGoal {
  const moved = (store: StoreId) => (store === from ? to : store);
  return { ...goal, voters: goal.voters.map(moved), learners: goal.learners.map(moved) };
}

/** Returns null if the region must wait, such as for a peer to catch up. */
export function nextGoalStep(
  { leader, pending, region }: ReportedRegion,
  goal: RegionGoal,
  isUp: (store: StoreId) => boolean,
  areSiblings: AreSiblings = () => false,
): OperatorPlan | "done" | null {
  const { peers } = region;
  const isReady = ({ id, storeId }: Peer) => isUp(storeId) && !pending.includes(id);
  const shouldVote = ({ storeId }: Peer) => goal.voters.includes(storeId);
  const handOver = (heirs: readonly Peer[]): OperatorPlan | null => {
    const able = heirs.filter((peer) => staysVoter(peer) && shouldVote(peer) && isReady(peer));
    const heir = able.find(({ storeId }) => storeId === goal.leader) ?? able[0];
    return heir === undefined ? null : { type: "hand-over", peer: heir.id };
  };
  if (isJoint(peers)) {
    const isDemoted = peers.some((peer) => peer.storeId === leader && !staysVoter(peer));
    return isDemoted ? handOver(peers) : { type: "leave-joint" };
  }
  const wanted = [...goal.voters, ...goal.learners];
  const missing = wanted.find((store) => peers.every(({ storeId }) => storeId !== store));
  if (missing !== undefined) return { type: "add", storeId: missing };
  const incoming = peers.find((peer) => shouldVote(peer) && !staysVoter(peer));
  const surplus = peers.filter((peer) => staysVoter(peer) && !shouldVote(peer));
  const outgoing = surplus.find((peer) => !isReady(peer)) ?? surplus[0];
  if (incoming !== undefined) {
    if (!isReady(incoming)) return null;
    const old = surplus.find(({ storeId }) => areSiblings(storeId, incoming.storeId)) ?? outgoing;
    if (old === undefined) return { type: "promote", peer: incoming.id };
    return { type: "enter-joint", promote: incoming.id, demote: old.id };
  }
  if (outgoing !== undefined) {
    const others = peers.filter((peer) => staysVoter(peer) && peer !== outgoing);
    if (2 * others.filter(isReady).length <= others.length) return null;
    return outgoing.storeId === leader ? handOver(others) : { type: "demote", peer: outgoing.id };
  }
  const extra = peers.find(({ storeId }) => !wanted.includes(storeId));
  if (extra !== undefined) return { type: "remove", peer: extra.id };
  if (goal.leader === null || goal.leader === leader) return "done";
  return handOver(peers.filter(({ storeId }) => storeId === goal.leader));
}

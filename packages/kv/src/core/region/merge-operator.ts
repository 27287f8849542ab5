// The membership changes that bring the source of a merge onto the stores of its target.

import type { AreSiblings } from "../placement/hosts.ts";
import { isJoint } from "./change-peers.ts";
import type { OperatorPlan, ReportedRegion } from "./next-operator.ts";
import { type Peer, peerOnStore, type Region } from "./region.ts";

/**
 * Returns the next step, or null if there is none or a new peer is still catching up. One peer
 * moves at a time, and the number of voters never drops below the target's.
 */
export function nextAlignment(
  { pending, region: source }: ReportedRegion,
  target: Region,
  areSiblings: AreSiblings = () => false,
): OperatorPlan | null {
  if (isJoint(source.peers)) return { type: "leave-joint" };
  const wantedRole = ({ storeId }: Peer) => peerOnStore(target, storeId)?.role ?? null;
  const learners = source.peers.filter(({ role }) => role === "learner");
  const spareVoters = source.peers.filter((peer) => {
    return peer.role === "voter" && wantedRole(peer) !== "voter";
  });
  const newVoter = learners.find((peer) => wantedRole(peer) === "voter");
  if (newVoter !== undefined) {
    if (pending.includes(newVoter.id)) return null;
    const spareVoter =
      spareVoters.find(({ storeId }) => areSiblings(storeId, newVoter.storeId)) ?? spareVoters[0];
    if (spareVoter === undefined) return { type: "promote", peer: newVoter.id };
    return { type: "enter-joint", promote: newVoter.id, demote: spareVoter.id };
  }
  const spareLearner = learners.find((peer) => wantedRole(peer) === null);
  if (spareLearner !== undefined) return { type: "remove", peer: spareLearner.id };
  const missing = target.peers.find(({ storeId }) => peerOnStore(source, storeId) === null);
  if (missing !== undefined) return { type: "add", storeId: missing.storeId };
  const spare = source.peers.find((peer) => wantedRole(peer) === null);
  return spare === undefined ? null : { type: "remove", peer: spare.id };
}

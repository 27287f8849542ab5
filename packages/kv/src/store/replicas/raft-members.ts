// Converts a region's peers and peer changes to Raft's ConfState and ConfChange.

import type { ConfChange, ConfState } from "@sampan/raft";
import { isJoint, type PeerChange, type PeerRole, type Region } from "../../core/index.ts";
import { encodeRegion } from "../store-records.ts";

/**
 * If a region splits in a joint state, each part starts in it and leaves it through its own log.
 */
export function membersOf({ peers }: Region): ConfState {
  const idsOf = (...roles: readonly PeerRole[]) => {
    return peers.filter(({ role }) => roles.includes(role)).map(({ id }) => id);
  };
  return {
    voters: idsOf("voter", "incoming-voter"),
    votersOutgoing: isJoint(peers) ? idsOf("voter", "demoting-voter") : [],
    learners: idsOf("learner"),
    learnersNext: idsOf("demoting-voter"),
    autoLeave: false,
  };
}

/** `next` is the region after the change. */
export function confChangeOf(change: PeerChange, next: Region): ConfChange {
  const context = encodeRegion(next);
  if (change.type === "leave-joint")
    return { version: 2, transition: "auto", changes: [], context };
  if (change.type === "enter-joint") {
    const changes = [
      { type: "add-voter", peer: change.promote },
      { type: "add-learner", peer: change.demote },
    ] as const;
    // Leave explicitly: a demoted leader must transfer leadership first, and the entry that leaves
    // the joint state must carry the region.
    return { version: 2, transition: "explicit", changes, context };
  }
  const peer = change.type === "add" ? change.peer.id : change.peer;
  const type = {
    add: "add-learner",
    promote: "add-voter",
    demote: "add-learner",
    remove: "remove",
  } as const;
  return { version: 1, transition: "auto", changes: [{ type: type[change.type], peer }], context };
}

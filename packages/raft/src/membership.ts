// Membership changes. Each peer switches configuration when it applies the change's entry.

import { assert } from "@sampan/env";
import { emptyProposal } from "./entry.ts";
import { propose } from "./leader.ts";
import type { ConfChange } from "./members/conf-change.ts";
import { type ConfState, change, confStateOf, isVoter } from "./members/configuration.ts";
import { noPeer } from "./members/peer-id.ts";
import type { Raft } from "./raft.ts";
import { commit, sendAppendToAll } from "./replication.ts";

/** Applies a committed change and returns the new configuration. Asserts that it is valid. */
export function applyChange(raft: Raft, wanted: ConfChange): ConfState {
  const { members } = raft;
  const changed = change(members.configuration, wanted);
  assert(
    changed.ok,
    `raft: a committed configuration change is invalid: ${changed.ok || changed.error}`,
  );
  members.change(changed.value, raft.log.lastIndex);
  raft.emit({ type: "configuration", configuration: members.configuration });
  adapt(raft);
  return confStateOf(members.configuration);
}

/** The new quorum may commit more entries, and new peers need not wait for a heartbeat. */
function adapt(raft: Raft): void {
  const { members, settings } = raft;
  if (raft.role !== "leader") return;
  if (!isVoter(members.configuration, raft.id)) {
    if (settings.stepsDownWhenRemoved) raft.becomeFollower(raft.term, noPeer);
    return;
  }
  if (commit(raft)) sendAppendToAll(raft, "even-empty");
  else sendAppendToAll(raft, "entries");
  if (!isVoter(members.configuration, raft.transferee)) raft.transferee = noPeer;
}

/** With `autoLeave`, the leader proposes to leave a joint configuration once it is applied. */
export function leaveWhenApplied(raft: Raft): void {
  const { configuration } = raft.members;
  const isDue = configuration.autoLeave && raft.log.applied >= raft.pendingChange;
  if (!isDue || raft.role !== "leader") return;
  const leaving: ConfChange = {
    version: 2,
    transition: "auto",
    changes: [],
    context: emptyProposal.data,
  };
  const isProposed = propose(raft, [{ ...emptyProposal, change: leaving }]);
  raft.emit({ type: "leaving-joint", configuration, isProposed });
}

// How a leader handles proposals, follower responses, reads and leader transfers (Raft, sections
// 5.3 and 5.4; Ongaro's thesis, sections 3.10 and 6.4).

import { emptyProposal, type Index, type Proposal } from "./entry.ts";
import type { EventOf } from "./event.ts";
import type { ConfChange } from "./members/conf-change.ts";
import { change, isJoint } from "./members/configuration.ts";
import { noPeer, type PeerId } from "./members/peer-id.ts";
import type { Progress } from "./members/progress.ts";
import type { Message } from "./message.ts";
import type { Raft } from "./raft.ts";
import { commit, sendAppend, sendAppendToAll, sendHeartbeats } from "./replication.ts";

export function tickLeader(raft: Raft, missedTicks: number): void {
  const { settings } = raft;
  raft.heartbeatElapsed += 1 + missedTicks;
  raft.electionElapsed += 1;
  if (raft.electionElapsed >= settings.electionTicks) {
    raft.electionElapsed = 0;
    if (settings.checksQuorum) checkQuorum(raft);
    // Abort a leader transfer that did not finish within an election timeout.
    raft.transferee = noPeer;
  }
  if (raft.role !== "leader" || raft.heartbeatElapsed < settings.heartbeatTicks) return;
  raft.heartbeatElapsed = 0;
  sendHeartbeats(raft);
}

/** Steps down without an active quorum: the other peers may have elected a new leader. */
function checkQuorum(raft: Raft): void {
  raft.uncheckedTimeouts += 1;
  if (raft.uncheckedTimeouts < Math.max(raft.quorumTimeouts, raft.backoff.factor)) return;
  raft.uncheckedTimeouts = 0;
  if (!raft.members.isQuorumActive) {
    raft.emit({ type: "quorum-lost" });
    raft.becomeFollower(raft.term, noPeer);
  }
  raft.members.forgetActive(raft.id);
}

/** Returns false if the proposals are dropped. */
export function propose(raft: Raft, proposals: readonly Proposal[]): boolean {
  if (!raft.members.progress.has(raft.id)) return false;
  if (raft.transferee !== noPeer) {
    raft.dropProposal("transfer");
    return false;
  }
  const first = raft.log.lastIndex + 1;
  const checked = proposals.map((proposal, at) => checkChange(raft, proposal, first + at));
  if (!raft.append(checked)) return false;
  sendAppendToAll(raft, "even-empty");
  return true;
}

/** Allows one configuration change at a time. A rejected change is replaced by an empty entry. */
function checkChange(raft: Raft, proposal: Proposal, index: Index): Proposal {
  const wanted = proposal.change;
  if (wanted === null) return proposal;
  const reason = refusalOf(raft, wanted);
  if (reason === null || !raft.settings.checksChanges) {
    raft.pendingChange = index;
    return proposal;
  }
  const { configuration } = raft.members;
  const { applied } = raft.log;
  const pending = raft.pendingChange;
  raft.emit({
    type: "change-refused",
    reason,
    change: wanted,
    configuration,
    pending,
    applied,
  });
  return emptyProposal;
}

/** With no earlier change pending, a change that is valid now is still valid when it is applied. */
function refusalOf(
  { log, members, pendingChange }: Raft,
  wanted: ConfChange,
): EventOf<"change-refused">["reason"] | null {
  if (pendingChange > log.applied) return "unapplied-change";
  const wantsToLeave = wanted.changes.length === 0;
  if (isJoint(members.configuration) && !wantsToLeave) return "joint";
  if (!isJoint(members.configuration) && wantsToLeave) return "not-joint";
  const changed = change(members.configuration, wanted);
  return changed.ok ? null : changed.error;
}

export function stepLeader(raft: Raft, message: Message): void {
  const { from, type } = message;
  if (type === "read-index") {
    read(raft, message);
    return;
  }
  const progress = raft.members.progress.get(from);
  if (progress === undefined) {
    raft.emit({ type: "unknown-peer", peer: from });
  } else if (type === "append-response") {
    progress.isActive = true;
    if (message.reject) appendRefused(raft, message, progress);
    else appendAnswered(raft, message, progress);
  } else if (type === "heartbeat-response") heartbeatAnswered(raft, message, progress);
  else if (type === "transfer-leader") transferLeader(raft, from, progress);
}

/** The follower's log does not match at this index, so retry from an earlier entry. */
function appendRefused(raft: Raft, answer: Message, progress: Progress): void {
  const { from, index, logTerm, rejectHint } = answer;
  raft.emit({ type: "append-refused", answer });
  // Skip entries with a higher term than the follower's hint. This takes one probe per term.
  const hint = logTerm > 0 ? raft.log.lastUpToTerm(rejectHint, logTerm).index : rejectHint;
  if (!progress.rejected(index, hint)) return;
  raft.emit({ type: "probing-lower", peer: from, progress });
  if (progress.state === "replicate") progress.probe();
  sendAppend(raft, from, "even-empty");
}

function appendAnswered(raft: Raft, { from, index }: Message, progress: Progress): void {
  const isNews = progress.acknowledged(index);
  // A peer that was reported unreachable is probed; a repeated acknowledgement ends that probe.
  if (!isNews && (progress.state !== "probe" || progress.match !== index)) return;
  resumeReplication(raft, from, progress);
  if (commit(raft)) {
    answerEarlyReads(raft);
    sendAppendToAll(raft, "even-empty");
  } else if (from !== raft.id && progress.mayCommitMore(raft.log.committed)) {
    sendAppend(raft, from, "even-empty");
  }
  if (from === raft.id) return;
  // The in-flight window may now have space for several appends.
  while (sendAppend(raft, from, "entries"));
  if (from !== raft.transferee || progress.match !== raft.log.lastIndex) return;
  raft.emit({ type: "transfer", step: "asked-after-append", to: from, term: raft.term });
  raft.send("timeout-now", from);
}

function resumeReplication(raft: Raft, peer: PeerId, progress: Progress): void {
  if (progress.state === "probe") progress.replicate();
  else if (progress.state === "replicate") progress.inflights.answered(progress.match);
  else if (progress.match + 1 >= raft.log.firstIndex) {
    // Whichever snapshot the follower applied, and from whatever source, this log continues it.
    raft.emit({ type: "replication", step: "resumed", peer, progress });
    progress.probe();
    progress.replicate();
  }
}

function heartbeatAnswered(raft: Raft, { from, context }: Message, progress: Progress): void {
  progress.heartbeatAnswered();
  const lacks = progress.match < raft.log.lastIndex;
  if (lacks || progress.state === "probe") sendAppend(raft, from, "even-empty");
  if (raft.settings.readsByLease || context === 0) return;
  raft.reads.ack(from, context);
  for (const { request, index } of raft.reads.take(raft.members.configuration)) {
    answerRead(raft, request, index);
  }
}

/** ReadIndex. The read is linearizable: its index covers everything committed when it arrived. */
export function read(raft: Raft, request: Message): void {
  const { log, members, reads, term } = raft;
  // Even a sole voter waits: after a restart its commit index may lag what it has acknowledged.
  if (log.term(log.committed) !== term) raft.earlyReads.push(request);
  else if (members.isSingleton || raft.settings.readsByLease)
    answerRead(raft, request, log.committed);
  else {
    reads.add({ request, index: log.committed });
    reads.ack(raft.id, reads.round);
    sendHeartbeats(raft);
  }
}

function answerEarlyReads(raft: Raft): void {
  if (raft.earlyReads.length === 0 || raft.log.term(raft.log.committed) !== raft.term) return;
  for (const request of raft.earlyReads.splice(0)) read(raft, request);
}

function answerRead(raft: Raft, { from, context }: Message, index: Index): void {
  if (from === noPeer || from === raft.id) raft.readStates.push({ index, context });
  else raft.send("read-index-response", from, { index, context });
}

function transferLeader(raft: Raft, to: PeerId, progress: Progress): void {
  const { emit, term, transferee } = raft;
  if (progress.isLearner) {
    emit({ type: "transfer", step: "to-learner", to, term });
    return;
  }
  if (transferee === to) {
    emit({ type: "transfer", step: "under-way", to, term });
    return;
  }
  raft.transferee = noPeer;
  if (transferee !== noPeer) emit({ type: "transfer", step: "given-up", to: transferee, term });
  if (to === raft.id) {
    emit({ type: "transfer", step: "to-itself", to, term });
    return;
  }
  emit({ type: "transfer", step: "begins", to, term });
  // The transfer gets one full election timeout.
  raft.electionElapsed = 0;
  raft.transferee = to;
  if (progress.match < raft.log.lastIndex) sendAppend(raft, to, "even-empty");
  else {
    raft.send("timeout-now", to);
    emit({ type: "transfer", step: "asked-at-once", to, term });
  }
}

/** Records that the transport could not send to the peer, so appends may have been lost. */
export function reportUnreachable(raft: Raft, peer: PeerId): void {
  const progress = raft.members.progress.get(peer);
  if (progress === undefined) {
    raft.emit({ type: "unknown-peer", peer });
    return;
  }
  if (progress.state === "replicate") progress.probe();
  raft.emit({ type: "unreachable", peer, progress });
}

/** Records whether the snapshot in flight to the peer has arrived. */
export function reportSnapshot(raft: Raft, peer: PeerId, hasArrived: boolean): void {
  const progress = raft.members.progress.get(peer);
  if (progress?.state !== "snapshot") return;
  if (!hasArrived) progress.pendingSnapshot = 0;
  progress.probe();
  const step = hasArrived ? "snapshot-arrived" : "snapshot-lost";
  raft.emit({ type: "replication", step, peer, progress });
  // Pause until the peer acknowledges the snapshot or, if it was lost, until the next heartbeat.
  progress.wait();
}

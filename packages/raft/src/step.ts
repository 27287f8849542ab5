// Message dispatch: checks the message's term, then passes it to the handler for the peer's
// resulting role (Raft, section 5.1).

import {
  countVote,
  handleTimeoutNow,
  handleVoteRequest,
  isLeased,
  rejectVote,
} from "./election.ts";
import { entriesBytes, payloadBytes } from "./entry.ts";
import { followLeader } from "./follower.ts";
import { propose, stepLeader } from "./leader.ts";
import { noPeer } from "./members/peer-id.ts";
import { leaveWhenApplied } from "./membership.ts";
import type { Message, MessageType } from "./message.ts";
import type { Raft } from "./raft.ts";

/** Returns false if the message carried proposals and they were dropped. */
export function step(raft: Raft, message: Message): boolean {
  const { term } = message;
  if (term > raft.term) {
    if (isVoteRequest(message.type) && isLeased(raft, message)) return true;
    takeNewerTerm(raft, message);
  } else if (term > 0 && term < raft.term) {
    answerOlderTerm(raft, message);
    return true;
  }
  return handle(raft, message);
}

const isVoteRequest = (type: MessageType): boolean => type === "vote" || type === "pre-vote";

const isFromLeader = (type: MessageType): boolean => {
  return type === "append" || type === "heartbeat" || type === "snapshot";
};

/** Adopts a higher term, except that of a pre-vote, which may never begin. */
function takeNewerTerm(raft: Raft, message: Message): void {
  const { from, reject, term, type } = message;
  if (type === "pre-vote" || (type === "pre-vote-response" && !reject)) return;
  raft.emit({ type: "newer-term", message, ours: raft.term });
  raft.becomeFollower(term, isFromLeader(type) ? from : noPeer);
}

function answerOlderTerm(raft: Raft, message: Message): void {
  const { checksQuorum, preVotes } = raft.settings;
  const { from, index, snapshot, type } = message;
  if ((checksQuorum || preVotes) && (type === "heartbeat" || type === "append")) {
    // Send the stale leader the newer term. Its followers ignore vote requests while it is alive,
    // so it would not find out otherwise.
    raft.send("append-response", from);
  } else if (type === "pre-vote") rejectVote(raft, message);
  else if (type === "storage-append-response") {
    if (index !== 0) raft.emit({ type: "older-write", message, ours: raft.term });
    // A snapshot holds only committed state, so it is valid in any term.
    if (snapshot !== null) snapshotStored(raft, snapshot.index);
  } else raft.emit({ type: "older-term", message, ours: raft.term });
}

function handle(raft: Raft, message: Message): boolean {
  const { from, index, logTerm, snapshot, type } = message;
  switch (type) {
    case "vote":
    case "pre-vote":
      handleVoteRequest(raft, message);
      return true;
    case "storage-append-response":
      if (index !== 0) raft.log.tail.stored({ term: logTerm, index });
      if (snapshot !== null) snapshotStored(raft, snapshot.index);
      return true;
    case "storage-apply-response":
      applied(raft, message);
      return true;
    case "propose":
      return takeProposals(raft, message);
    case "timeout-now":
      if (raft.role !== "leader") handleTimeoutNow(raft, from);
      return true;
    case "append":
    case "heartbeat":
    case "snapshot":
      if (raft.role === "leader") return true;
      if (raft.role !== "follower") raft.becomeFollower(message.term, from);
      followLeader(raft, message);
      return true;
    default:
      if (raft.role === "leader") stepLeader(raft, message);
      else if (raft.role === "follower") stepFollower(raft, message);
      else if (type === `${voteKind(raft)}-response`) countVote(raft, message);
      return true;
  }
}

/** A late pre-vote response must not count as a vote. */
const voteKind = ({ role }: Raft) => (role === "pre-candidate" ? "pre-vote" : "vote");

function takeProposals(raft: Raft, message: Message): boolean {
  const { leader, role, settings } = raft;
  if (role === "leader") return propose(raft, message.entries);
  const isForwarded = leader !== noPeer && settings.forwardsProposals && role === "follower";
  if (isForwarded) raft.forward(message);
  else raft.dropProposal(leader === noPeer ? "no-leader" : "not-forwarded");
  return isForwarded;
}

function stepFollower(raft: Raft, message: Message): void {
  const { context, from, index, type } = message;
  const { leader, term } = raft;
  if (type === "read-index-response") raft.readStates.push({ index, context });
  else if (type === "read-index") {
    if (leader === noPeer) raft.emit({ type: "read-dropped", term });
    else raft.forward(message);
  } else if (type === "transfer-leader") {
    if (leader === noPeer) raft.emit({ type: "transfer", step: "no-leader", to: from, term });
    else raft.forward(message);
  }
}

function snapshotStored(raft: Raft, index: number): void {
  raft.log.tail.snapshotStored(index);
  appliedTo(raft, index, 0);
}

function applied(raft: Raft, { entries }: Message): void {
  const last = entries.at(-1);
  if (last === undefined) return;
  appliedTo(raft, last.index, entriesBytes(entries));
  let bytes = 0;
  for (const entry of entries) bytes += payloadBytes(entry);
  raft.appliedBytes(bytes);
}

function appliedTo(raft: Raft, index: number, bytes: number): void {
  raft.log.appliedTo(Math.max(index, raft.log.applied), bytes);
  leaveWhenApplied(raft);
}

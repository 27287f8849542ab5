// How a follower handles messages from its leader (Raft, sections 5.3 and 7).

import type { EventOf } from "./event.ts";
import type { Snapshot } from "./log/storage.ts";
import type { PeerId } from "./members/peer-id.ts";
import type { Message } from "./message.ts";
import type { Raft } from "./raft.ts";

/** Handles `append`, `heartbeat` and `snapshot` from the leader of the current term. */
export function followLeader(raft: Raft, message: Message): void {
  raft.electionElapsed = 0;
  raft.leader = message.from;
  if (message.type === "append") takeAppend(raft, message);
  else if (message.type === "snapshot") takeSnapshot(raft, message);
  else {
    raft.log.commitTo(message.commit);
    raft.send("heartbeat-response", message.from, { context: message.context });
  }
}

function takeAppend(raft: Raft, append: Message): void {
  const { log } = raft;
  const { commit, entries, from, index, logTerm } = append;
  if (index < log.committed) {
    raft.send("append-response", from, { index: log.committed });
    return;
  }
  const last = log.accept({ previous: { term: logTerm, index }, entries }, commit);
  if (last !== null) {
    raft.send("append-response", from, { index: last });
    return;
  }
  raft.emit({ type: "append-rejected", append, ours: log.term(index) ?? 0 });
  // The leader's terms up to `index` are at most `logTerm`, so local entries with a higher term
  // conflict.
  const hint = log.lastUpToTerm(Math.min(index, log.lastIndex), logTerm);
  const answer = { index, reject: true, rejectHint: hint.index, logTerm: hint.term };
  raft.send("append-response", from, answer);
}

function takeSnapshot(raft: Raft, { from, snapshot }: Message): void {
  const { log } = raft;
  if (snapshot === null) return;
  const isRestored = restore(raft, snapshot);
  emitStep(raft, snapshot, isRestored ? "answered" : "ignored");
  const index = isRestored ? log.lastIndex : log.committed;
  raft.send("append-response", from, { index });
}

/** Returns false if the snapshot adds no entries or its configuration lacks this peer. */
function restore(raft: Raft, snapshot: Snapshot): boolean {
  const { log } = raft;
  const { index, members, term } = snapshot;
  if (index <= log.committed) return false;
  if (!isNamed(members, raft.id)) {
    emitStep(raft, snapshot, "not-a-member");
    return false;
  }
  if (log.has({ term, index })) {
    emitStep(raft, snapshot, "known");
    log.commitTo(index);
    return false;
  }
  log.restore(snapshot);
  raft.members.restore(members, log.lastIndex);
  raft.emit({ type: "configuration", configuration: raft.members.configuration });
  emitStep(raft, snapshot, "restored");
  return true;
}

function isNamed({ voters, learners, votersOutgoing }: Snapshot["members"], id: PeerId): boolean {
  return [voters, learners, votersOutgoing].some((peers) => peers.includes(id));
}

function emitStep(
  { emit, log }: Raft,
  snapshot: Snapshot,
  step: EventOf<"snapshot-received">["step"],
): void {
  emit({ type: "snapshot-received", step, snapshot, log });
}

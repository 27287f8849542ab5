// Log replication: the leader sends each peer its missing entries, or a snapshot if they were
// compacted.

import { entriesBytes } from "./entry.ts";
import type { PeerId } from "./members/peer-id.ts";
import type { Progress } from "./members/progress.ts";
import type { Raft } from "./raft.ts";

/** `even-empty` sends an append without entries too, to carry the commit index or to probe. */
export type AppendNeed = "even-empty" | "entries";

/** Returns false if nothing was sent. */
export function sendAppend(raft: Raft, to: PeerId, need: AppendNeed): boolean {
  const { log, settings } = raft;
  const progress = raft.members.progress.get(to);
  if (progress === undefined || progress.isPaused) return false;
  const previous = progress.next - 1;
  const logTerm = log.term(previous);
  if (logTerm === null) return sendSnapshot(raft, to, progress);
  // With a full window all appends may have been lost. The response to an empty one reveals that.
  const isFull = progress.state === "replicate" && progress.inflights.isFull;
  const entries = isFull ? [] : log.entriesFrom(progress.next, settings.appendBytesMax);
  if (entries === null) return need === "even-empty" && sendSnapshot(raft, to, progress);
  if (entries.length === 0 && need === "entries") return false;
  raft.send("append", to, { index: previous, logTerm, entries, commit: log.committed });
  // A probe waits for its response even if its entries are still on the disk.
  const isEmptyProbe =
    progress.state === "probe" && entries.length === 0 && previous < log.lastIndex;
  progress.sent(isEmptyProbe ? 1 : entries.length, entriesBytes(entries));
  progress.commitSent(log.committed);
  return true;
}

export function sendAppendToAll(raft: Raft, need: AppendNeed): void {
  for (const peer of raft.members.progress.keys()) {
    if (peer !== raft.id) sendAppend(raft, peer, need);
  }
}

function sendSnapshot(raft: Raft, to: PeerId, progress: Progress): boolean {
  const { log, emit } = raft;
  if (!progress.isActive) {
    emit({ type: "snapshot-not-sent", reason: "inactive", to });
    return false;
  }
  const snapshot = log.snapshot();
  if (snapshot === null || snapshot.index === 0) {
    emit({ type: "snapshot-not-sent", reason: "not-ready", to });
    return false;
  }
  emit({ type: "snapshot-sent", to, snapshot, log, progress });
  progress.awaitSnapshot(snapshot.index);
  emit({ type: "replication", step: "paused", peer: to, progress });
  raft.send("snapshot", to, { snapshot });
  return true;
}

/** Sends heartbeats. Their responses also confirm the waiting reads. */
export function sendHeartbeats(raft: Raft): void {
  const context = raft.reads.round;
  for (const [peer, progress] of raft.members.progress) {
    if (peer === raft.id) continue;
    // A peer must not commit entries that may differ from the leader's.
    const commit = Math.min(progress.match, raft.log.committed);
    raft.send("heartbeat", peer, { commit, context });
    progress.commitSent(commit);
  }
}

/** Advances the commit index to the quorum's. Returns false if it did not change. */
export function commit(raft: Raft): boolean {
  return raft.log.commitAt({ term: raft.term, index: raft.members.committed });
}

// `Ready` is the work that a peer gives its caller, as in etcd/raft. First write `hardState`,
// `entries` and `snapshot` atomically, with fsync if `mustSync` is set. Then send `messages` and
// apply `committedEntries`.

import type { Entry } from "./entry.ts";
import type { Role } from "./event.ts";
import type { HardState, Snapshot } from "./log/storage.ts";
import { noPeer, type PeerId } from "./members/peer-id.ts";
import type { Message } from "./message.ts";
import { appendThread, applyThread, newMessage } from "./message.ts";
import type { Raft, ReadState } from "./raft.ts";

export interface SoftState {
  readonly leader: PeerId;
  readonly role: Role;
}

export interface Ready {
  /** This and `hardState` are null if unchanged. */
  readonly softState: SoftState | null;
  readonly hardState: HardState | null;
  readonly readStates: readonly ReadState[];
  readonly entries: readonly Entry[];
  /** Replaces the stored log and the state machine. A Ready with a snapshot has no entries. */
  readonly snapshot: Snapshot | null;
  readonly committedEntries: readonly Entry[];
  readonly messages: readonly Message[];
  readonly mustSync: boolean;
}

export const isEmpty = ({ term, vote, commit }: HardState): boolean => {
  return term === 0 && vote === 0 && commit === 0;
};

export const isSame = (one: HardState, other: HardState): boolean => {
  return one.term === other.term && one.vote === other.vote && one.commit === other.commit;
};

/** Entries, term and vote must survive a crash. A lost commit index can be recovered. */
export function needsSync(now: HardState, before: HardState, entries: number): boolean {
  return entries > 0 || now.vote !== before.vote || now.term !== before.term;
}

/** Returns null if there is nothing to write and no response waits for a write in progress. */
export function appendWork(raft: Raft, ready: Ready): Message | null {
  const { entries, hardState, snapshot } = ready;
  const responses = raft.messagesAfterAppend;
  const isIdle = entries.length === 0 && hardState === null && snapshot === null;
  if (isIdle && responses.length === 0) return null;
  const answer = appendResponse(raft, snapshot);
  return newMessage("storage-append", appendThread, {
    from: raft.id,
    entries,
    term: hardState?.term ?? 0,
    vote: hardState?.vote ?? noPeer,
    commit: hardState?.commit ?? 0,
    snapshot,
    // Deliver the peer's own votes and acknowledgements first, while the entries are still in
    // memory.
    responses: answer === null ? responses : [...responses, answer],
  });
}

/**
 * Builds the message that reports the log as persisted up to its last entry. It carries the current
 * term and is ignored after a term change, because another leader may have overwritten the entries.
 * Since it can be dropped that way, one is attached to every write while the tail has entries, not
 * only to writes that contain entries.
 */
export function appendResponse(raft: Raft, snapshot: Snapshot | null): Message | null {
  const hasTail = raft.log.tail.count > 0;
  if (!hasTail && snapshot === null) return null;
  const { last } = raft.log;
  return newMessage("storage-append-response", raft.id, {
    from: appendThread,
    term: raft.term,
    index: hasTail ? last.index : 0,
    logTerm: hasTail ? last.term : 0,
    snapshot,
  });
}

export function applyWork(raft: Raft, entries: readonly Entry[]): Message | null {
  const answer = applyResponse(raft, entries);
  if (answer === null) return null;
  return newMessage("storage-apply", applyThread, { from: raft.id, entries, responses: [answer] });
}

export function applyResponse(raft: Raft, entries: readonly Entry[]): Message | null {
  if (entries.length === 0) return null;
  return newMessage("storage-apply-response", raft.id, { from: applyThread, entries });
}

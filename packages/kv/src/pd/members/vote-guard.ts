// Decides which candidates a PD member may support between its start and the time it has caught up
// with a leader. Its disk may be an old copy, so its own log does not show what it has acknowledged.
// The logs of the other voters do. See "An old copy of a disk" in ADR 0015.

import type { EntryId, Message, PeerId } from "@sampan/raft";

/** A voter that has sent nothing for this long counts as down. */
const silentMs = 3_000;
/** After the first message from another, a member waits this long for the remaining voters. */
const allVotersMsMax = 3_000;
/** The voter with the best log may be unable to win, so the others get their turn after this time. */
const bestLogMsMax = 15_000;

export interface VoterView {
  /** Monotonic. */
  readonly nowMs: number;
  /** The voters other than this member. */
  readonly others: readonly PeerId[];
  /** The last entry of this member's log. */
  readonly last: EntryId;
  /** True if the disk is known to be an old copy. Then no wait has a time limit. */
  readonly isOldCopy: boolean;
}

export class VoteGuard {
  readonly #heard = new Map<PeerId, { readonly atMs: number; readonly last: EntryId | null }>();
  /** The waits start only once, so that a bad link cannot prolong them. */
  #firstContactMs: number | null = null;

  /** Records a member's message. `last` is the end of its log, or null if the message does not show it. */
  hear(from: PeerId, last: EntryId | null, view: VoterView): void {
    this.#firstContactMs ??= view.nowMs;
    if (!view.others.includes(from)) return;
    this.#heard.set(from, { atMs: view.nowMs, last: last ?? this.#heard.get(from)?.last ?? null });
  }

  /** Returns false if the message must not reach Raft. */
  admits({ index, logTerm, reject, term, type }: Message, view: VoterView): boolean {
    switch (type) {
      case "pre-vote":
      case "vote":
        return this.#mayElect({ index, term: logTerm }, view);
      // A candidate counts its own vote, so the same rule applies to this member's campaigns.
      case "pre-vote-response":
      case "vote-response":
      case "timeout-now":
        return reject || this.#mayElect(view.last, view);
      // An old copy may have forgotten that it voted for this leader's successor.
      case "append":
      case "heartbeat":
      case "snapshot":
        return !view.isOldCopy || view.others.every((id) => (this.#lastOf(id)?.term ?? 0) <= term);
      default:
        return true;
    }
  }

  #mayElect(candidate: EntryId, view: VoterView): boolean {
    const { isOldCopy, nowMs, others } = view;
    const isAhead = (peer: PeerId): boolean => {
      const last = this.#lastOf(peer);
      if (last === null) return isOldCopy;
      return last.term === candidate.term
        ? last.index > candidate.index
        : last.term > candidate.term;
    };
    // A copy from before the member's first snapshot knows no voters.
    if (isOldCopy) return others.length > 0 && !others.some(isAhead);
    const up = this.#up(view);
    const waitedMs = nowMs - (this.#firstContactMs ?? nowMs);
    if (up.length < others.length && waitedMs < allVotersMsMax) return false;
    return waitedMs >= bestLogMsMax || !up.some(isAhead);
  }

  #lastOf(peer: PeerId): EntryId | null {
    return this.#heard.get(peer)?.last ?? null;
  }

  #up({ nowMs, others }: VoterView): readonly PeerId[] {
    return others.filter((peer) => nowMs - (this.#heard.get(peer)?.atMs ?? -Infinity) < silentMs);
  }
}

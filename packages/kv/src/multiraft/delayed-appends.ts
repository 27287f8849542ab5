// Delays the appends that no commit waits for, and sends each follower one append in their place. The
// follower then takes several entries with one wake-up, one fsync and one response. To Raft this is only
// a slow network.
//
// After one period a follower is due: it gets its entries with the next append, at the same moment as
// the others. The faster follower therefore takes its place in the quorum. If no append comes for
// another period, the entries are sent alone.

import type { Clock, Timer } from "@sampan/env";
import { entriesBytes, type Message, newMessage, type PeerId } from "@sampan/raft";
import type { Group } from "./group.ts";
import type { GroupId } from "./group-records.ts";

const periodMs = 10;
/** This is also the longest that a commit is delayed when a peer of the usual quorum stalls. */
export const appendDelayMsMax = 2 * periodMs;
/** An append is sent once its entries have this size. */
const delayedBytesMax = 64 * 1024;

type Send = (group: GroupId, message: Message) => void;

export class DelayedAppends {
  readonly #clock: Clock;
  readonly #send: Send;
  readonly #delayed = new Map<Group, Map<PeerId, Message>>();
  readonly #due = new WeakMap<Group, Set<PeerId>>();
  #timer: Timer | null = null;

  constructor(clock: Clock, send: Send) {
    this.#clock = clock;
    this.#send = send;
  }

  /** Sends any message now, after the append that is delayed for its receiver. */
  send(group: Group, message: Message): void {
    const earlier = this.#take(group, message.to);
    if (earlier !== null) this.#send(group.id, earlier);
    this.#send(group.id, message);
  }

  delay(group: Group, append: Message): void {
    const earlier = this.#take(group, append.to);
    const joined = earlier === null ? null : join(earlier, append);
    if (earlier !== null && joined === null) this.#send(group.id, earlier);
    const message = joined ?? append;
    const isDue = this.#due.get(group)?.delete(message.to) === true;
    if (isDue || entriesBytes(message.entries) >= delayedBytesMax) {
      this.#send(group.id, message);
      return;
    }
    const byPeer = this.#delayed.get(group) ?? new Map<PeerId, Message>();
    this.#delayed.set(group, byPeer.set(message.to, message));
    this.#timer ??= this.#clock.timer(periodMs, () => this.#endPeriod());
  }

  flush(group: Group): void {
    const byPeer = this.#delayed.get(group);
    if (byPeer === undefined) return;
    this.#delayed.delete(group);
    for (const append of byPeer.values()) this.#send(group.id, append);
  }

  flushAll(): void {
    this.#timer?.cancel();
    this.#timer = null;
    for (const group of this.#delayed.keys()) this.flush(group);
  }

  #endPeriod(): void {
    for (const [group, byPeer] of this.#delayed) {
      const due = this.#due.get(group) ?? new Set<PeerId>();
      this.#due.set(group, due);
      for (const [peer, append] of byPeer) {
        if (due.has(peer) && byPeer.delete(peer)) this.#send(group.id, append);
        due.add(peer);
      }
      if (byPeer.size === 0) this.#delayed.delete(group);
    }
    this.#timer =
      this.#delayed.size === 0 ? null : this.#clock.timer(periodMs, () => this.#endPeriod());
  }

  #take(group: Group, peer: PeerId): Message | null {
    const byPeer = this.#delayed.get(group);
    const append = byPeer?.get(peer) ?? null;
    if (append !== null) byPeer?.delete(peer);
    return append;
  }
}

/** Returns null unless the second append continues the first, in the same term. */
function join({ entries, from, index, logTerm, term, to }: Message, next: Message): Message | null {
  if (next.term !== term || next.index !== index + entries.length) return null;
  const all = entries.concat(next.entries);
  return newMessage("append", to, {
    from,
    term,
    index,
    logTerm,
    entries: all,
    commit: next.commit,
  });
}

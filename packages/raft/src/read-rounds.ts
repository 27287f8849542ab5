// ReadIndex requests that wait for a quorum to confirm the leadership (Ongaro's thesis, section
// 6.4). Reads are numbered: a heartbeat carries the latest number, and its response confirms all up
// to it.

import type { Index } from "./entry.ts";
import type { PeerId } from "./members/peer-id.ts";
import { quorumIndex, type Voters } from "./members/quorum.ts";
import type { Message } from "./message.ts";

export interface WaitingRead {
  readonly request: Message;
  /** A peer that has applied this index may serve the read. */
  readonly index: Index;
}

export class ReadRounds {
  readonly #acked = new Map<PeerId, number>();
  #waiting: WaitingRead[] = [];
  #confirmed = 0;

  /** The number to send in heartbeats; 0 if no read is waiting. */
  get round(): number {
    return this.#waiting.length === 0 ? 0 : this.#confirmed + this.#waiting.length;
  }

  add(read: WaitingRead): void {
    this.#waiting.push(read);
  }

  ack(peer: PeerId, round: number): void {
    this.#acked.set(peer, Math.max(this.#acked.get(peer) ?? 0, round));
  }

  /** Removes and returns the reads that a quorum has confirmed. */
  take(voters: Voters): readonly WaitingRead[] {
    const reached = quorumIndex(voters, (peer) => this.#acked.get(peer) ?? null);
    const count = Math.min(reached - this.#confirmed, this.#waiting.length);
    if (count <= 0) return [];
    const reads = this.#waiting.slice(0, count);
    this.#waiting = this.#waiting.slice(count);
    this.#confirmed += count;
    return reads;
  }
}

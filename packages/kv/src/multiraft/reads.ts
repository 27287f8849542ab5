// The pending linearizable reads (ReadIndex) of one Raft group, and the leader lease that they
// renew.
//
// A read index is also valid for all reads that began earlier, so only the newest read asks for one. Each
// request costs a round of heartbeats: if their number grew with the pending reads, a slow quorum would
// get more work the further it fell behind.

import { type Clock, IoError } from "@sampan/env";
import type { Index, RaftNode, ReadState, Term } from "@sampan/raft";
import type { GroupId } from "./group-records.ts";

export interface ReadsDeps {
  readonly id: GroupId;
  readonly clock: Clock;
  readonly node: RaftNode;
  readonly leaseMs: number;
  readonly onAccepted: () => void;
}

interface WaitingRead {
  readonly resolve: () => void;
  readonly reject: (error: IoError) => void;
  /**
   * When the read began (monotonic), and this peer's term as leader then, or 0 if it was not
   * leader.
   */
  readonly askedMs: number;
  readonly leaderTerm: Term;
  readonly askedTick: number;
  /** The read index, or null until the leader has returned it. */
  index: Index | null;
}

/** The read timeout: several election timeouts. */
const readMsMax = 3_000;
/** A read also gets this many ticks, so that a busy node does not take its own delay for a lost quorum. */
const readTicksMin = 20;
/** After this many unanswered requests, new reads wait for the next response or tick. */
const unansweredMax = 8;
/** The limit of pending reads. More are rejected as `busy`. */
const waitingMax = 65_536;

export class Reads {
  readonly #id: GroupId;
  readonly #clock: Clock;
  readonly #node: RaftNode;
  readonly #leaseMs: number;
  readonly #onAccepted: () => void;
  readonly #reads = new Map<number, WaitingRead>();
  #readCount = 0;
  #ticks = 0;
  /** The newest read that needs a read index, and the newest that has asked for one. */
  #newest = 0;
  #asked = 0;
  #unanswered = 0;
  /** The monotonic end of the lease. Until then no follower votes for another peer. */
  #leasedUntilMs = 0;
  /**
   * The term of the last leader transfer. The transferee may win at any time in it, so no lease
   * holds.
   */
  #transferTerm: Term = 0;

  constructor({ clock, id, leaseMs, node, onAccepted }: ReadsDeps) {
    this.#id = id;
    this.#clock = clock;
    this.#node = node;
    this.#leaseMs = leaseMs;
    this.#onAccepted = onAccepted;
  }

  get hasPending(): boolean {
    return this.#reads.size > 0;
  }

  /**
   * The term in which this peer is leader with a valid lease, or null. Once a read has completed in
   * this term, the local data contains every write that any leader has acknowledged.
   */
  get leaderTerm(): Term | null {
    if (this.#clock.monotonic() >= this.#leasedUntilMs) return null;
    const { role, term } = this.#node.status;
    return role === "leader" && term !== this.#transferTerm ? term : null;
  }

  /** Gives up the lease for the rest of the term. Call it before a leader transfer. */
  revokeLease(term: Term): void {
    this.#transferTerm = term;
  }

  /**
   * Resolves when the local data contains every write that any leader acknowledged before this call
   * (ReadIndex). Given an `index`, it only waits for that entry: it contacts no peer and so does
   * not renew the lease.
   */
  read(index: Index | null = null): Promise<void> {
    if (this.#reads.size >= waitingMax) {
      return Promise.reject(new IoError("busy", "too many pending reads"));
    }
    this.#onAccepted();
    this.#readCount += 1;
    const context = this.#readCount;
    return new Promise((resolve, reject) => {
      const { role, term } = this.#node.status;
      const leaderTerm = role === "leader" && index === null ? term : 0;
      const askedMs = this.#clock.monotonic();
      this.#reads.set(context, {
        askedMs,
        askedTick: this.#ticks,
        leaderTerm,
        index,
        resolve,
        reject,
      });
      if (index !== null) return;
      this.#newest = context;
      if (this.#unanswered < unansweredMax) this.#ask();
    });
  }

  #ask(): void {
    if (this.#reads.get(this.#newest)?.index !== null) return;
    this.#asked = this.#newest;
    this.#unanswered += 1;
    this.#node.readIndex(this.#newest);
  }

  confirm(states: readonly ReadState[]): void {
    for (const { context, index } of states) {
      if (this.#reads.get(context)?.index !== null) continue;
      for (const [earlier, read] of this.#reads) {
        if (earlier > context) break;
        read.index ??= index;
      }
      this.#unanswered = context === this.#asked ? 0 : Math.max(0, this.#unanswered - 1);
      if (this.#asked < this.#newest) this.#ask();
    }
  }

  /** Completes the reads whose index is visible, which all entries up to `visibleIndex` are. */
  complete(visibleIndex: Index): void {
    if (this.#reads.size === 0) return;
    const { role, term } = this.#node.status;
    for (const [context, { askedMs, index, leaderTerm, resolve }] of this.#reads) {
      if (index === null || index > visibleIndex) continue;
      this.#reads.delete(context);
      // Renew the lease only now: an unapplied split may have given keys to another leader.
      if (role === "leader" && term === leaderTerm) {
        this.#leasedUntilMs = Math.max(this.#leasedUntilMs, askedMs + this.#leaseMs);
      }
      resolve();
    }
  }

  /** Repeats the request, which a leader change may have dropped. Reads time out without a quorum. */
  retry(): void {
    this.#ticks += 1;
    const since = this.#clock.monotonic() - readMsMax;
    for (const [context, { askedMs, askedTick, reject }] of this.#reads) {
      if (askedMs >= since || this.#ticks - askedTick < readTicksMin) break;
      this.#reads.delete(context);
      reject(new IoError("no-quorum", `Raft group ${this.#id} has no quorum`));
    }
    this.#unanswered = 0;
    this.#ask();
  }

  /** Renews the lease of a leader with writes in flight before it ends, so that no request waits. */
  renewLease(): void {
    if (this.hasPending || this.leaderTerm === null) return;
    const { applied, lastIndex } = this.#node.status;
    const leftMs = this.#leasedUntilMs - this.#clock.monotonic();
    if (applied < lastIndex && leftMs < this.#leaseMs / 2) this.read().catch(() => undefined);
  }

  /** Rejects all pending reads. */
  close(): void {
    const closed = new IoError("closed", `Raft group ${this.#id} is closed`);
    for (const { reject } of this.#reads.values()) reject(closed);
    this.#reads.clear();
  }
}

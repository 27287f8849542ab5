// The leader's record of one peer's log. The state determines how it sends to the peer:
//
//   probe      one append at a time, until the last matching index is found
//   replicate  pipelined appends, as many as `inflights` allows
//   snapshot   nothing until the peer has the snapshot; the entries it needs were compacted

import { assert } from "@sampan/env";
import type { Index } from "../entry.ts";
import { type InflightLimits, Inflights } from "./inflights.ts";

export type ProgressState = "probe" | "replicate" | "snapshot";

export interface ProgressStart {
  readonly match: Index;
  readonly next: Index;
  readonly isLearner: boolean;
  readonly isActive: boolean;
}

export class Progress {
  readonly inflights: Inflights;
  isLearner: boolean;
  /** True if the peer has responded since the last quorum check. */
  isActive: boolean;
  /** The index of the snapshot in flight; 0 in the other states. */
  pendingSnapshot: Index = 0;
  /** True while the application wants no entries or snapshots sent to the peer. */
  isHeld = false;
  #state: ProgressState = "probe";
  /** The peer's log matches the leader's up to this index. */
  #match: Index;
  /** The next index to send. Always greater than `match`. */
  #next: Index;
  /** The highest commit index sent to the peer. */
  #sentCommit: Index = 0;
  /** If true, appends are paused until the peer responds to a heartbeat or an append. */
  #isWaiting = false;

  constructor({ match, next, isLearner, isActive }: ProgressStart, limits: InflightLimits) {
    this.inflights = new Inflights(limits);
    this.#match = match;
    this.#next = next;
    this.isLearner = isLearner;
    this.isActive = isActive;
  }

  get state(): ProgressState {
    return this.#state;
  }

  get match(): Index {
    return this.#match;
  }

  get next(): Index {
    return this.#next;
  }

  /** True if no append may be sent now. */
  get isPaused(): boolean {
    return this.#state === "snapshot" || this.#isWaiting || this.isHeld;
  }

  probe(): void {
    // Probe after the snapshot, if one was delivered.
    const known = Math.max(this.#match, this.pendingSnapshot);
    this.#enter("probe", known + 1);
    this.#sentCommit = Math.min(this.#sentCommit, known);
  }

  replicate(): void {
    this.#enter("replicate", this.#match + 1);
  }

  awaitSnapshot(index: Index): void {
    this.#enter("snapshot", index + 1);
    this.pendingSnapshot = index;
    this.#sentCommit = index;
  }

  /** Pauses appends until the peer responds to a heartbeat or an append. */
  wait(): void {
    this.#isWaiting = true;
  }

  heartbeatAnswered(): void {
    this.isActive = true;
    this.#isWaiting = false;
  }

  /** Records a sent append. One without entries carries only the commit index. */
  sent(entries: number, bytes: number): void {
    assert(this.#state !== "snapshot", "raft: cannot append while a snapshot is in flight");
    if (this.#state === "probe") {
      this.#isWaiting ||= entries > 0;
      return;
    }
    if (entries > 0) {
      this.#next += entries;
      this.inflights.add(this.#next - 1, bytes);
    }
    // An append sent with a full window is a probe: all earlier ones may have been lost.
    this.#isWaiting = this.inflights.isFull;
  }

  commitSent(commit: Index): void {
    this.#sentCommit = commit;
  }

  /** Returns true if sending `commit` would let the peer commit more of the entries sent to it. */
  mayCommitMore(commit: Index): boolean {
    return commit > this.#sentCommit && this.#sentCommit < this.#next - 1;
  }

  /** Records that the peer has all entries up to `index`. Returns false if that is not new. */
  acknowledged(index: Index): boolean {
    if (index <= this.#match) return false;
    this.#match = index;
    this.#next = Math.max(this.#next, index + 1);
    this.#isWaiting = false;
    return true;
  }

  /**
   * Records that the peer rejected the append after index `rejected`; the logs may match up to
   * `hint`. Returns false if the rejection is stale.
   */
  rejected(rejected: Index, hint: Index): boolean {
    if (this.#state === "replicate") {
      if (rejected <= this.#match) return false;
      this.#next = this.#match + 1;
    } else {
      if (rejected !== this.#next - 1) return false;
      this.#next = Math.max(Math.min(rejected, hint + 1), this.#match + 1);
      this.#isWaiting = false;
    }
    this.#sentCommit = Math.min(this.#sentCommit, this.#next - 1);
    return true;
  }

  #enter(state: ProgressState, next: Index): void {
    this.#state = state;
    this.#next = next;
    this.#isWaiting = false;
    this.pendingSnapshot = 0;
    this.inflights.clear();
  }
}

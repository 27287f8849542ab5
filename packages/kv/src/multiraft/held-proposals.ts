// Makes the proposals of all groups leave together. While the node writes its log, or waits for the commit
// of its last proposals, new ones are held. They then share a frame to each follower, an fsync on each
// node and a write of the data. This is Nagle's algorithm for the node, as proposals.ts has it for a group.

import type { Clock, Timer } from "@sampan/env";
import type { Group } from "./group.ts";

/**
 * Proposals are held only for this long after the last release. A distant follower, a slow disk or a group
 * without a quorum therefore delays the other groups by no more, and occasional writes not at all.
 */
export const holdMsMax = 4;

export class HeldProposals {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  readonly #held = new Set<Group>();
  /** The groups that were released last. */
  #inFlight: readonly Group[] = [];
  #timer: Timer | null = null;
  #holdUntilMs = 0;

  /** `onDue` must lead to a call of `release`. */
  constructor(clock: Clock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  add(group: Group): void {
    this.#held.add(group);
  }

  delete(group: Group): void {
    this.#held.delete(group);
    this.#inFlight = this.#inFlight.filter((each) => each !== group);
  }

  /** Lets the next `release` return the held groups. */
  endHold(): void {
    this.#holdUntilMs = 0;
  }

  /** Returns the groups that must now pass their proposals to Raft: all that are held, or none. */
  release(isWritingLog: boolean): readonly Group[] {
    if (this.#held.size === 0) return [];
    const nowMs = this.#clock.monotonic();
    const isBusy = isWritingLog || this.#inFlight.some(({ proposals }) => proposals.hasInFlight);
    if (isBusy && nowMs < this.#holdUntilMs) {
      this.#timer ??= this.#clock.timer(this.#holdUntilMs - nowMs, () => {
        this.#timer = null;
        this.endHold();
        this.#onDue();
      });
      return [];
    }
    this.#timer?.cancel();
    this.#timer = null;
    this.#holdUntilMs = nowMs + holdMsMax;
    this.#inFlight = [...this.#held];
    this.#held.clear();
    return this.#inFlight;
  }
}

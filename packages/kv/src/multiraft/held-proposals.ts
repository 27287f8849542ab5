// Makes the proposals of all groups leave together. While the node writes its log, or waits for the commit
// of its last proposals, new ones are held. They then share a frame to each follower, an fsync on each
// node and a write of the data. This is Nagle's algorithm for the node, as proposals.ts has it for a group.

import type { Clock, Timer } from "@sampan/env";
import type { Group } from "./group.ts";

/** A distant follower, a slow disk or a group without a quorum delays the other groups by this at most. */
export const holdMsMax = 2;

export class HeldProposals {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  readonly #held = new Set<Group>();
  /** The groups that were released last. */
  #inFlight: readonly Group[] = [];
  #timer: Timer | null = null;
  #isDue = false;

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

  /** Returns the groups that must now pass their proposals to Raft: all that are held, or none. */
  release(isWritingLog: boolean): readonly Group[] {
    if (this.#held.size === 0) return [];
    const isBusy = isWritingLog || this.#inFlight.some(({ proposals }) => proposals.hasInFlight);
    if (isBusy && !this.#isDue) {
      this.#timer ??= this.#clock.timer(holdMsMax, () => {
        this.#isDue = true;
        this.#onDue();
      });
      return [];
    }
    this.#timer?.cancel();
    this.#timer = null;
    this.#isDue = false;
    this.#inFlight = [...this.#held];
    this.#held.clear();
    return this.#inFlight;
  }
}

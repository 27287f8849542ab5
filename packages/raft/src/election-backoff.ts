// Lengthens a peer's timeouts while elections follow each other without a lasting leader. If votes
// take longer than a fixed timeout, every candidate gives up before it has won.
//
// Only new terms count. Pre-votes that fail in a partition begin none, so a group recovers from a
// partition as fast as ever. The time for which a follower withholds its vote does not change, and
// leases depend on nothing else, so peers with different timeouts are safe together.

import type { RaftSettings } from "./options.ts";

/** An ordinary failover takes one election, or two after a split vote. */
const ordinaryElections = 2;
/** A leader has lasted once it has led for this many of the lengthened timeouts. */
const lastingTimeouts = 2;

export class ElectionBackoff {
  readonly #settings: RaftSettings;
  #elections = 0;
  #ledTicks = 0;

  constructor(settings: RaftSettings) {
    this.#settings = settings;
  }

  /** How many times as long as usual the timeouts are. */
  get factor(): number {
    if (this.#elections <= ordinaryElections) return 1;
    return Math.min(2 ** (this.#elections - ordinaryElections), this.#settings.electionBackoffMax);
  }

  /** Records a term that began while this peer had no leader, which excludes leader transfers. */
  countElection(): void {
    this.#elections += 1;
    this.#ledTicks = 0;
  }

  tick(hasLeader: boolean): void {
    this.#ledTicks = hasLeader ? this.#ledTicks + 1 : 0;
    if (this.#ledTicks > lastingTimeouts * this.factor * this.#settings.electionTicks) this.reset();
  }

  reset(): void {
    this.#elections = 0;
  }
}

// One peer's view of the group: the configuration, each member's progress, and the votes received.

import type { Index } from "../entry.ts";
import {
  type Changed,
  type Configuration,
  type ConfState,
  configurationOf,
  emptyConfiguration,
  isMember,
  sorted,
} from "./configuration.ts";
import type { InflightLimits } from "./inflights.ts";
import type { PeerId } from "./peer-id.ts";
import { Progress } from "./progress.ts";
import { quorumIndex, quorumVote, type VoteResult } from "./quorum.ts";

export interface VoteCount {
  readonly granted: number;
  readonly rejected: number;
  readonly result: VoteResult;
}

export class Members {
  readonly #limits: InflightLimits;
  #configuration: Configuration = emptyConfiguration;
  /** Sorted by peer ID, so that runs are deterministic. */
  #progress: ReadonlyMap<PeerId, Progress> = new Map();
  #votes = new Map<PeerId, boolean>();

  constructor(limits: InflightLimits) {
    this.#limits = limits;
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  get progress(): ReadonlyMap<PeerId, Progress> {
    return this.#progress;
  }

  /** Replaces the configuration and discards all progress. */
  restore(state: ConfState, lastIndex: Index): void {
    this.#progress = new Map();
    this.change({ configuration: configurationOf(state), fresh: new Set() }, lastIndex);
  }

  /** Switches to a new configuration. New peers are probed from the end of the local log. */
  change({ configuration, fresh }: Changed, lastIndex: Index): void {
    const { incoming, outgoing, learners } = configuration;
    const progress = new Map<PeerId, Progress>();
    for (const peer of sorted(new Set([...incoming, ...outgoing, ...learners]))) {
      const isLearner = learners.has(peer);
      const known = fresh.has(peer) ? undefined : this.#progress.get(peer);
      // A new peer counts as active, or the next quorum check might fail.
      const start = { match: 0, next: Math.max(lastIndex, 1), isLearner, isActive: true };
      const entry = known ?? new Progress(start, this.#limits);
      entry.isLearner = isLearner;
      progress.set(peer, entry);
    }
    this.#configuration = configuration;
    this.#progress = progress;
  }

  /** Resets progress and votes for a new term: a new leader has no data on the other logs. */
  forget(self: PeerId, lastIndex: Index): void {
    const progress = new Map<PeerId, Progress>();
    for (const [peer, { isLearner }] of this.#progress) {
      const match = peer === self ? lastIndex : 0;
      const start = { match, next: lastIndex + 1, isLearner, isActive: false };
      progress.set(peer, new Progress(start, this.#limits));
    }
    this.#progress = progress;
    this.forgetVotes();
  }

  /** The highest index that a quorum has persisted. */
  get committed(): Index {
    return quorumIndex(this.#configuration, (peer) => this.#progress.get(peer)?.match ?? null);
  }

  /** True if the group has exactly one voter. */
  get isSingleton(): boolean {
    return this.#configuration.incoming.size === 1 && this.#configuration.outgoing.size === 0;
  }

  /** True if a quorum of voters has responded since `forgetActive`. */
  get isQuorumActive(): boolean {
    const active = new Map<PeerId, boolean>();
    for (const [peer, { isActive }] of this.#progress) active.set(peer, isActive);
    return quorumVote(this.#configuration, active) === "won";
  }

  forgetActive(self: PeerId): void {
    for (const [peer, progress] of this.#progress) if (peer !== self) progress.isActive = false;
  }

  forgetVotes(): void {
    this.#votes = new Map();
  }

  /** Records a vote. Only a peer's first response counts. */
  countVote(peer: PeerId, isGranted: boolean): VoteCount {
    if (!this.#votes.has(peer)) this.#votes.set(peer, isGranted);
    let granted = 0;
    let rejected = 0;
    for (const [voter, vote] of this.#votes) {
      if (!isMember(this.#configuration, voter) || this.#progress.get(voter)?.isLearner) continue;
      if (vote) granted += 1;
      else rejected += 1;
    }
    return { granted, rejected, result: quorumVote(this.#configuration, this.#votes) };
  }
}

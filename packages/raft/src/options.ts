// Options of a Raft peer. The defaults follow TiKV.

import { assert, type Random } from "@sampan/env";
import type { Index } from "./entry.ts";
import type { EmitEvent } from "./event.ts";
import type { Storage } from "./log/storage.ts";
import type { InflightLimits } from "./members/inflights.ts";
import type { PeerId } from "./members/peer-id.ts";
import { noPeer } from "./members/peer-id.ts";

export interface RaftSettings {
  /** A follower campaigns after a random timeout of one to two times this many ticks. */
  readonly electionTicks: number;
  /** While elections keep failing, the timeouts double up to this factor. With 1 they are fixed. */
  readonly electionBackoffMax: number;
  readonly heartbeatTicks: number;
  /** Limits the entries in one append. A single entry may exceed this and the following limits. */
  readonly appendBytesMax: number;
  /** Limits the committed entries that were returned in a Ready and are not yet applied. */
  readonly applyingBytesMax: number;
  /** Limits a leader's unapplied entries. Further proposals are dropped. */
  readonly uncommittedBytesMax: number;
  /** Limits the unacknowledged appends to one peer. */
  readonly inflight: InflightLimits;
  /** CheckQuorum: a leader steps down if no quorum responds within an election timeout. */
  readonly checksQuorum: boolean;
  /** PreVote: a peer that rejoins after a partition does not disrupt the group. */
  readonly preVotes: boolean;
  /**
   * Serves reads under the leader's lease. Assumes bounded clock drift; requires `checksQuorum`.
   */
  readonly readsByLease: boolean;
  readonly forwardsProposals: boolean;
  /** Rejects a proposed change that is invalid for the current configuration. */
  readonly checksChanges: boolean;
  readonly stepsDownWhenRemoved: boolean;
  /** Storage work and its completion are exchanged as messages, and `advance` is not used. */
  readonly asyncStorageWrites: boolean;
}

export interface RaftOptions extends Partial<RaftSettings> {
  readonly id: PeerId;
  readonly storage: Storage;
  /** The applied index at restart. Entries up to it are not returned again. */
  readonly applied?: Index;
  readonly random: Pick<Random, "int">;
  readonly emit?: EmitEvent;
}

const defaults: RaftSettings = {
  electionTicks: 10,
  electionBackoffMax: 1,
  heartbeatTicks: 2,
  appendBytesMax: 1024 * 1024,
  applyingBytesMax: 1024 * 1024,
  uncommittedBytesMax: Number.POSITIVE_INFINITY,
  inflight: { messagesMax: 256, bytesMax: Number.POSITIVE_INFINITY },
  checksQuorum: true,
  preVotes: true,
  readsByLease: false,
  forwardsProposals: true,
  checksChanges: true,
  stepsDownWhenRemoved: true,
  asyncStorageWrites: false,
};

export function settingsOf(options: RaftOptions): RaftSettings {
  const settings = { ...defaults, ...options };
  const { electionTicks, heartbeatTicks, inflight, readsByLease, checksQuorum } = settings;
  assert(options.id > noPeer, "raft: id must be greater than 0");
  assert(heartbeatTicks > 0, "raft: heartbeatTicks must be at least 1");
  assert(electionTicks > heartbeatTicks, "raft: electionTicks must be greater than heartbeatTicks");
  assert(inflight.messagesMax > 0, "raft: the in-flight message limit must be at least 1");
  assert(settings.applyingBytesMax > 0, "raft: applyingBytesMax must be at least 1");
  assert(checksQuorum || !readsByLease, "raft: readsByLease requires checksQuorum");
  assert(
    settings.electionBackoffMax === 1 || !readsByLease,
    "raft: readsByLease requires a fixed election timeout",
  );
  return settings;
}

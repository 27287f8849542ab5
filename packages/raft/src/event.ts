// Events that a peer emits for logs, metrics and tests. Listeners do not affect behaviour. Events
// are emitted synchronously and refer to live objects, so a listener must copy what it wants to
// retain.

import type { EntryId, Index, Term } from "./entry.ts";
import type { LogEvent, LogPositions } from "./log/log-event.ts";
import type { Snapshot } from "./log/storage.ts";
import type { ConfChange } from "./members/conf-change.ts";
import type { ChangeError, Configuration } from "./members/configuration.ts";
import type { PeerId } from "./members/peer-id.ts";
import type { Progress } from "./members/progress.ts";
import type { Message, MessageType } from "./message.ts";

export type Role = "follower" | "pre-candidate" | "candidate" | "leader";

export type RaftEvent =
  | ElectionEvent
  | LeadershipEvent
  | ProposalEvent
  | ReplicationEvent
  | SnapshotEvent
  | LogEvent
  | {
      readonly type: "started";
      readonly term: Term;
      readonly log: LogPositions;
      readonly voters: readonly PeerId[];
    }
  | { readonly type: "configuration"; readonly configuration: Configuration }
  /** A message has a different term. `ours` is this peer's term before the message. */
  | { readonly type: "newer-term" | "older-term"; readonly message: Message; readonly ours: Term }
  /** A storage response has an older term, so its entries may have been overwritten since. */
  | { readonly type: "older-write"; readonly message: Message; readonly ours: Term };

type ElectionEvent =
  | { readonly type: "role"; readonly role: Role; readonly term: Term }
  | { readonly type: "election"; readonly term: Term }
  | {
      readonly type: "no-election";
      readonly reason: "leads" | "has-no-vote" | "unapplied-change";
      readonly term: Term;
    }
  | {
      readonly type: "vote-asked";
      readonly kind: MessageType;
      readonly to: PeerId;
      readonly last: EntryId;
      readonly term: Term;
    }
  | {
      readonly type: "vote-answered";
      /** `leased`: no response is sent, because the leader's lease has not expired. */
      readonly answer: "granted" | "rejected" | "leased";
      readonly request: Message;
      readonly last: EntryId;
      readonly vote: PeerId;
      readonly term: Term;
      readonly leaseTicks: number;
    }
  | { readonly type: "vote"; readonly answer: Message; readonly term: Term }
  | {
      readonly type: "votes";
      readonly kind: MessageType;
      readonly granted: number;
      readonly rejected: number;
    };

type LeadershipEvent =
  | { readonly type: "quorum-lost" }
  | {
      readonly type: "transfer";
      readonly step:
        | "begins"
        | "under-way"
        | "given-up"
        | "to-learner"
        | "to-itself"
        | "asked-at-once"
        | "asked-after-append"
        | "no-leader";
      readonly to: PeerId;
      readonly term: Term;
    }
  | {
      readonly type: "timeout-now";
      readonly from: PeerId;
      readonly term: Term;
      readonly role: Role;
    }
  | { readonly type: "leader-forgotten"; readonly leader: PeerId; readonly term: Term }
  /** The leader cannot be forgotten, because reads rely on its lease. */
  | { readonly type: "leader-not-forgotten" };

type ProposalEvent =
  | {
      readonly type: "proposal-dropped";
      readonly reason: "no-leader" | "not-forwarded" | "transfer" | "too-many-bytes";
      readonly leader: PeerId;
      readonly transferee: PeerId;
      readonly term: Term;
    }
  | { readonly type: "read-dropped"; readonly term: Term }
  | {
      readonly type: "change-refused";
      readonly reason: "unapplied-change" | ChangeError;
      readonly change: ConfChange;
      readonly configuration: Configuration;
      readonly pending: Index;
      readonly applied: Index;
    }
  | {
      readonly type: "leaving-joint";
      readonly configuration: Configuration;
      readonly isProposed: boolean;
    };

type ReplicationEvent =
  /** A follower rejected an append that does not match its log. */
  | { readonly type: "append-rejected"; readonly append: Message; readonly ours: Term }
  /** The leader received such a rejection. */
  | { readonly type: "append-refused"; readonly answer: Message }
  | { readonly type: "probing-lower"; readonly peer: PeerId; readonly progress: Progress }
  | { readonly type: "unreachable"; readonly peer: PeerId; readonly progress: Progress }
  | { readonly type: "unknown-peer"; readonly peer: PeerId };

type SnapshotEvent =
  | {
      readonly type: "snapshot-sent";
      readonly to: PeerId;
      readonly snapshot: Snapshot;
      readonly log: LogPositions;
      readonly progress: Progress;
    }
  | {
      readonly type: "snapshot-not-sent";
      readonly reason: "inactive" | "not-ready";
      readonly to: PeerId;
    }
  | {
      readonly type: "replication";
      readonly step: "paused" | "resumed" | "snapshot-arrived" | "snapshot-lost";
      readonly peer: PeerId;
      readonly progress: Progress;
    }
  | {
      readonly type: "snapshot-received";
      readonly step: "restored" | "answered" | "ignored" | "known" | "not-a-member";
      readonly snapshot: Snapshot;
      readonly log: LogPositions;
    };

/** The event with the given `type`. */
export type EventOf<Type extends RaftEvent["type"]> = Having<RaftEvent, Type>;
type Having<Event, Type> = Event extends { readonly type: infer Types }
  ? Type extends Types
    ? Event
    : never
  : never;

export type EmitEvent = (event: RaftEvent) => void;

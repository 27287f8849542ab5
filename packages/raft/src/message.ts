// Messages between peers, and between a peer and its storage threads.

import type { Entry, Index, Term } from "./entry.ts";
import type { Snapshot } from "./log/storage.ts";
import type { PeerId } from "./members/peer-id.ts";
import { noPeer } from "./members/peer-id.ts";

export type MessageType =
  /** A follower forwards this and the next two types to its leader. */
  | "propose"
  | "read-index"
  | "transfer-leader"
  | "append"
  | "append-response"
  | "vote"
  | "vote-response"
  /** Checks whether an election could be won; changes no state (Ongaro's thesis, section 9.6). */
  | "pre-vote"
  | "pre-vote-response"
  | "snapshot"
  | "heartbeat"
  | "heartbeat-response"
  /** Sent by the leader in a leader transfer: the receiver campaigns immediately. */
  | "timeout-now"
  | "read-index-response"
  // With `asyncStorageWrites`, between a peer and its storage threads.
  | "storage-append"
  | "storage-append-response"
  | "storage-apply"
  | "storage-apply-response";

/** Pseudo peer IDs that address the local storage threads. */
export const appendThread: PeerId = -1;
export const applyThread: PeerId = -2;

export interface Message {
  readonly type: MessageType;
  readonly from: PeerId;
  readonly to: PeerId;
  /** 0 in local messages and in forwarded proposals and reads. */
  readonly term: Term;
  /** The term of the entry at `index`. */
  readonly logTerm: Term;
  /**
   * In `append`, the index that precedes `entries`. In vote requests, the candidate's last index.
   * In append responses, the last matching index or the rejected one.
   */
  readonly index: Index;
  readonly commit: Index;
  readonly vote: PeerId;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | null;
  readonly reject: boolean;
  /**
   * With `reject`: the last index at which the logs may match. `logTerm` is the sender's term
   * there.
   */
  readonly rejectHint: Index;
  /**
   * In heartbeats, the read round that the response confirms. In `read-index`, the caller's ID for
   * the read. In `vote`, 1 for a leader transfer.
   */
  readonly context: number;
  /** In storage messages: the messages to deliver when the work is done. */
  readonly responses: readonly Message[];
}

export type MessageFields = Partial<Omit<Message, "type" | "to">>;

/** A message that its creator may still modify. */
type UnsentMessage = { -readonly [Name in keyof Message]: Message[Name] };

const none = [] as const;

/** Omitted fields are 0, false, `noPeer`, null or empty. */
export function newMessage(type: MessageType, to: PeerId, fields: MessageFields): UnsentMessage {
  return {
    type,
    from: fields.from ?? noPeer,
    to,
    term: fields.term ?? 0,
    logTerm: fields.logTerm ?? 0,
    index: fields.index ?? 0,
    commit: fields.commit ?? 0,
    vote: fields.vote ?? noPeer,
    entries: fields.entries ?? none,
    snapshot: fields.snapshot ?? null,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? 0,
    context: fields.context ?? 0,
    responses: fields.responses ?? none,
  };
}

export function isStorageThread(peer: PeerId): boolean {
  return peer === appendThread || peer === applyThread;
}

/** True for acknowledgements and votes, which may be sent only after their state is persisted. */
export function requiresPersistence(type: MessageType): boolean {
  return type === "append-response" || type === "vote-response" || type === "pre-vote-response";
}

/** True for response types, which are accepted only from members. */
export function isResponse(type: MessageType): boolean {
  return (
    requiresPersistence(type) || type === "heartbeat-response" || type === "read-index-response"
  );
}

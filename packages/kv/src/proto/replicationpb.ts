// What stores say to one another for their raft groups. Nobody else speaks it, so the fields are ours.

import { bool, bytes, enumeration, many, one, repeated, uint64, type Values } from "./field.ts";
import { message } from "./message.ts";
import { Region } from "./metapb.ts";
import { service, stream, unary } from "./service.ts";

const memberChange = { type: enumeration(1), peer: uint64(2) };
export interface MemberChange extends Values<typeof memberChange> {}
export const MemberChange = message<MemberChange>("sampan.MemberChange", memberChange);

const confChange = {
  version: enumeration(1),
  transition: enumeration(2),
  changes: many(3, MemberChange),
  context: bytes(4),
};
export interface ConfChange extends Values<typeof confChange> {}
export const ConfChange = message<ConfChange>("sampan.ConfChange", confChange);

const entry = { term: uint64(1), index: uint64(2), data: bytes(3), change: one(4, ConfChange) };
export interface Entry extends Values<typeof entry> {}
export const Entry = message<Entry>("sampan.Entry", entry);

const snapshot = {
  index: uint64(1),
  term: uint64(2),
  data: bytes(3),
  voters: repeated(uint64(4)),
  votersOutgoing: repeated(uint64(5)),
  learners: repeated(uint64(6)),
  learnersNext: repeated(uint64(7)),
  autoLeave: bool(8),
};
export interface Snapshot extends Values<typeof snapshot> {}
export const Snapshot = message<Snapshot>("sampan.Snapshot", snapshot);

/** What a follower is about to read. */
const readScope = {
  /** 0: raw keys. */
  readTs: uint64(1),
  /** User keys, both inclusive; an empty one is no bound. */
  firstKey: bytes(2),
  lastKey: bytes(3),
};
export interface ReadScope extends Values<typeof readScope> {}
export const ReadScope = message<ReadScope>("sampan.ReadScope", readScope);

const groupMessage = {
  group: uint64(1),
  type: enumeration(2),
  from: uint64(3),
  to: uint64(4),
  term: uint64(5),
  logTerm: uint64(6),
  index: uint64(7),
  commit: uint64(8),
  entries: many(9, Entry),
  snapshot: one(10, Snapshot),
  reject: bool(11),
  rejectHint: uint64(12),
  context: uint64(13),
  /** What a store must know of the group to begin a peer of it: so much as its owner has to say. */
  about: bytes(14),
  /** A leader's last word: silence behind it does not mean that it is gone. */
  rests: bool(15),
  read: one(20, ReadScope),
};
export interface GroupMessage extends Values<typeof groupMessage> {}
export const GroupMessage = message<GroupMessage>("sampan.GroupMessage", groupMessage);

/** An entry in the log of a region: changes of its keys, or a split. */
const regionEntry = {
  /** The region's, for which it was meant: behind a split it changes nothing. */
  version: uint64(1),
  /** A batch, as engines take it. */
  changes: bytes(2),
  /** All parts, the region itself among them. */
  parts: many(3, Region),
};
export interface RegionEntry extends Values<typeof regionEntry> {}
export const RegionEntry = message<RegionEntry>("sampan.RegionEntry", regionEntry);

/** Of a message with a large snapshot; those of one stream come in their order, and belong together. */
const snapshotPiece = {
  /** With the first piece: the message, without the snapshot's data. */
  head: one(1, GroupMessage),
  data: bytes(2),
  isLast: bool(3),
};
export interface SnapshotPiece extends Values<typeof snapshotPiece> {}
export const SnapshotPiece = message<SnapshotPiece>("sampan.SnapshotPiece", snapshotPiece);

const messageFrame = { messages: many(1, GroupMessage), piece: one(2, SnapshotPiece) };
export interface MessageFrame extends Values<typeof messageFrame> {}
export const MessageFrame = message<MessageFrame>("sampan.MessageFrame", messageFrame);

const taken = {};
export interface Taken extends Values<typeof taken> {}
export const Taken = message<Taken>("sampan.Taken", taken);

/** Of a transaction for the lock of another one. */
const wait = { waiter: uint64(1), holder: uint64(2), key: bytes(3) };
export interface Wait extends Values<typeof wait> {}
export const Wait = message<Wait>("sampan.Wait", wait);

const waitQuestion = {
  wait: one(1, Wait),
  /** How long it will last at most; 0: it is over. */
  forMs: uint64(2),
};
export interface WaitQuestion extends Values<typeof waitQuestion> {}
export const WaitQuestion = message<WaitQuestion>("sampan.WaitQuestion", waitQuestion);

const waitAnswer = {
  /** The circle that the wait closes; empty: none. */
  chain: many(1, Wait),
};
export interface WaitAnswer extends Values<typeof waitAnswer> {}
export const WaitAnswer = message<WaitAnswer>("sampan.WaitAnswer", waitAnswer);

export const Replication = service("sampan.Replication", {
  /** Frames go one way; answers to them are messages of the other store's own stream. */
  Deliver: stream(MessageFrame, Taken),
  /** To the store that leads the first region: it knows all waits of the cluster. */
  Watch: unary(WaitQuestion, WaitAnswer),
});

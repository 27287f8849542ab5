// The persistent records of a Raft peer, in the raft column family. The log and the data are in
// separate engines, so the log can be synced while the data is written without fsync:
//
//   log    01 02 | group (u64) | 01 | index (u64)   a log entry
//          01 02 | group (u64) | 02                 the hard state: term, vote, commit
//          01 02 | group (u64) | 04                 the truncated state: the entry before the first
//   data   01 02 | group (u64) | 03                 the apply state: applied entry and membership
//
// The key layout follows TiKV's components/keys.

import { IoError } from "@sampan/env";
import type { ConfState, Entry, EntryId, HardState, Index, PeerId } from "@sampan/raft";
import type { WriteBatch } from "../engine/engine.ts";

export type GroupId = number;

/** Written in the same batch as the data, so the two agree after a crash. */
export interface AppliedState extends EntryId {
  readonly members: ConfState;
}

/**
 * Every group's log starts after this entry, which no peer has. A new peer therefore cannot catch
 * up from entries alone, and receives a snapshot that includes the group's initial data.
 */
export const origin: EntryId = { index: 1, term: 1 };

/** Bootstraps a peer of a new group whose data already exists. Every initial member must do so. */
export function putNewGroup(
  batch: WriteBatch,
  id: GroupId,
  first: Pick<ConfState, "voters" | "learners"> & Partial<ConfState>,
): void {
  const members = { votersOutgoing: [], learnersNext: [], autoLeave: false, ...first };
  batch.put("raft", appliedKey(id), encodeApplied({ ...origin, members }));
}

const part = { entry: 1, hardState: 2, applied: 3, start: 4 } as const;
const numberBytes = 8;
const prefixBytes = 3 + numberBytes;

function keyOf(group: GroupId, kind: number, bytes = prefixBytes): Buffer {
  const key = Buffer.allocUnsafe(bytes);
  key[0] = 0x01;
  key[1] = 0x02;
  writeNumber(key, group, 2);
  key[2 + numberBytes] = kind;
  return key;
}

export const hardStateKey = (group: GroupId): Buffer => keyOf(group, part.hardState);
export const appliedKey = (group: GroupId): Buffer => keyOf(group, part.applied);
export const startKey = (group: GroupId): Buffer => keyOf(group, part.start);

export function entryKey(group: GroupId, index: Index): Buffer {
  const key = keyOf(group, part.entry, prefixBytes + numberBytes);
  writeNumber(key, index, prefixBytes);
  return key;
}

const endOfEntries = Number.MAX_SAFE_INTEGER;

/** The key range of all of a group's records in the log engine. */
export function logOf(group: GroupId) {
  return { lower: keyOf(group, 0), upper: keyOf(group, 0xff) };
}

/** The key range of all entries from `index` on. */
export function entriesFrom(group: GroupId, index: Index) {
  return { lower: entryKey(group, index), upper: entryKey(group, endOfEntries) };
}

export function indexOfKey(key: Buffer): Index {
  return Number(key.readBigUInt64BE(key.length - numberBytes));
}

// Values consist of big-endian u64 numbers and length-prefixed lists.

const changeTypes = ["add-voter", "add-learner", "remove", "update"] as const;
const transitions = ["auto", "implicit", "explicit"] as const;

/** Returns the record in two parts, so that the entry's data is not copied. */
export function encodeEntry({ change, data, term }: Entry): readonly [Buffer, Uint8Array] {
  if (change === null) return [numbers(term, 0), data];
  const { changes, context, transition, version } = change;
  const words = changes.flatMap(({ peer, type }) => [changeTypes.indexOf(type), peer]);
  const head = numbers(term, version, transitions.indexOf(transition), changes.length, ...words);
  return [head, context];
}

export function decodeEntry(index: Index, bytes: Buffer): Entry {
  const reader = new NumberReader(bytes);
  const term = reader.next();
  const version = reader.next();
  if (version === 0) return { index, term, data: reader.rest(), change: null };
  const transition = transitions[reader.next()] ?? "auto";
  const changes = reader.list((type, peer) => ({ type: changeTypes[type] ?? "update", peer }));
  const change = { version: version === 1 ? 1 : 2, transition, changes } as const;
  return { index, term, data: Buffer.alloc(0), change: { ...change, context: reader.rest() } };
}

export const encodeHardState = ({ commit, term, vote }: HardState): Buffer => {
  return numbers(term, vote, commit);
};

export function decodeHardState(bytes: Buffer): HardState {
  const reader = new NumberReader(bytes);
  return { term: reader.next(), vote: reader.next(), commit: reader.next() };
}

export const encodeEntryId = ({ index, term }: EntryId): Buffer => numbers(term, index);

export function decodeEntryId(bytes: Buffer): EntryId {
  const reader = new NumberReader(bytes);
  return { term: reader.next(), index: reader.next() };
}

export function encodeApplied({ index, members, term }: AppliedState): Buffer {
  const { autoLeave, learners, learnersNext, voters, votersOutgoing } = members;
  const words = [term, index, autoLeave ? 1 : 0];
  for (const peers of [voters, votersOutgoing, learners, learnersNext]) {
    words.push(peers.length, ...peers);
  }
  return numbers(...words);
}

export function decodeApplied(bytes: Buffer): AppliedState {
  const reader = new NumberReader(bytes);
  const term = reader.next();
  const index = reader.next();
  const autoLeave = reader.next() === 1;
  const peers = (): PeerId[] => Array.from({ length: reader.next() }, () => reader.next());
  const voters = peers();
  const votersOutgoing = peers();
  const learners = peers();
  const learnersNext = peers();
  return { term, index, members: { voters, votersOutgoing, learners, learnersNext, autoLeave } };
}

function numbers(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(values.length * numberBytes);
  let offset = 0;
  for (const value of values) offset = writeNumber(bytes, value, offset);
  return bytes;
}

/** Writes two 32-bit halves to avoid a BigInt. Returns the next offset. */
function writeNumber(bytes: Buffer, value: number, offset: number): number {
  bytes.writeUInt32BE(Math.floor(value / 2 ** 32), offset);
  return bytes.writeUInt32BE(value >>> 0, offset + numberBytes / 2);
}

/** Reads the numbers of a record. A truncated record is reported as corruption. */
class NumberReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  next(): number {
    if (this.#at + numberBytes > this.#bytes.length) {
      throw new IoError("corrupt", "a Raft group record is truncated");
    }
    const value = Number(this.#bytes.readBigUInt64BE(this.#at));
    this.#at += numberBytes;
    return value;
  }

  list<Item>(make: (first: number, second: number) => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.next(); left > 0; left--) items.push(make(this.next(), this.next()));
    return items;
  }

  rest(): Buffer {
    return Buffer.from(this.#bytes.subarray(this.#at));
  }
}

// The stored form of the event log: the outbox, the hash chain, its gaps and its index.
//
// The hash of an event is sha256(hash of the event before ‖ seq:u64 ‖ payload), and the payload is the
// bytes of its outbox row. A gap stores the hash of its last purged event, so the rest of the chain can
// still be verified. Events that are missing without a gap indicate corruption.

import { IoError } from "@sampan/env";
import type { Range, Reader, Timestamp, Transaction } from "@sampan/kv/txn";
import { falling, fields, oneOf, rising, single, text, u32, u64 } from "../meta/key-formats.ts";
import { RecordReader, RecordWriter } from "../meta/record-bytes.ts";
import {
  empty,
  json,
  type Repair,
  setting,
  type Table,
  table,
  type ValueFormat,
} from "../meta/table.ts";
import type { ChainLink, OutboxEvent } from "./event.ts";

const version = 1;
const hashBytes = 32;
/** Older skips count as purged events. */
const skipsMax = 100;

export const chainStart: ChainLink = { seq: 0, hash: new Uint8Array(hashBytes) };

/** The events that are not yet sequenced. `n` counts the rows of one transaction. */
export const outboxRows: Table<{ readonly startTs: Timestamp; readonly n: number }, OutboxEvent> =
  table({
    prefix: "So",
    key: fields({ startTs: u64, n: u32 }),
    value: json<OutboxEvent>(),
    name: "the new event",
    // The unused number makes the consumers resynchronise.
    repair: ({ transaction }) => skipEvents(transaction, 1).then(() => null),
  });

/** Rows whose transactions started at `startTs` or later. */
export function outboxFrom(startTs: Timestamp): Range {
  return { ...outboxRows.range(), start: outboxRows.range({ startTs }).start };
}

interface StoredEvent {
  readonly hash: Uint8Array;
  readonly payload: Uint8Array;
}

export function encodeEntry({ hash, payload }: StoredEvent): Uint8Array {
  const writer = new RecordWriter(version);
  writer.raw(hash);
  writer.raw(payload);
  return writer.finish();
}

/** Does not parse the payload, so that verification can report an altered event as a broken link. */
export function decodeEntry(value: Uint8Array): StoredEvent {
  const rest = new RecordReader(value, version).rest();
  if (rest.length < hashBytes) throw new IoError("corrupt", "an event is truncated");
  return { hash: rest.subarray(0, hashBytes), payload: rest.subarray(hashBytes) };
}

/** The ID is the sequence number, which counts from 1. */
export const loggedEvents = table<number, StoredEvent & { readonly event: OutboxEvent }>({
  prefix: "Se",
  key: rising,
  value: {
    encode: encodeEntry,
    decode(value) {
      const { hash, payload } = decodeEntry(value);
      return { hash, payload, event: outboxRows.decode(payload) };
    },
  },
  name: "the event",
  repair: loseEvent,
});

/** The chain stays intact only if the damage has spared the event's hash. */
async function loseEvent({ transaction }: Repair, seq: number): Promise<null> {
  const hash = new Uint8Array(hashBytes);
  hash.set((await transaction.get(loggedEvents.key(seq)))?.subarray(1, 1 + hashBytes) ?? []); // tidy: salvages the hash
  await putSkip(transaction, { first: seq, last: { seq, hash } });
  return null;
}

export function eventsAfter(seq: number): Range {
  return { ...loggedEvents.range(), start: loggedEvents.key(seq + 1) };
}

const linkFormat: ValueFormat<ChainLink> = {
  encode({ seq, hash }) {
    const writer = new RecordWriter(version);
    writer.varint(seq);
    writer.raw(hash);
    return writer.finish();
  },
  decode(value) {
    const record = new RecordReader(value, version);
    return { seq: record.varint(), hash: record.rest() };
  },
};

/** The last link of the log. */
export const logHead = table({
  prefix: "Sh",
  key: single,
  value: linkFormat,
  name: "the end of the event log",
  repair: ({ transaction }) => linkBefore(transaction, Number.MAX_SAFE_INTEGER),
});

/** The ID is the gap's last sequence number. The value has its first one, and the hash of the last. */
export const eventGaps = table({
  prefix: "SO",
  key: rising,
  value: linkFormat,
  name: "the purged events up to number",
  repair: rebuildGap,
});

/** Without the hash, verification fails at the next event until that is purged too. */
async function rebuildGap({ transaction }: Repair, seq: number): Promise<ChainLink> {
  const head = await logHead.readable.get(transaction, null);
  const { hash } = head?.seq === seq ? head : chainStart;
  return { seq: (await linkBefore(transaction, seq)).seq + 1, hash };
}

/** Every number that was ever used belongs to an event or a gap. An unreadable one has a blank hash. */
async function linkBefore(reader: Reader, seq: number): Promise<ChainLink> {
  let link = chainStart;
  for (const each of [loggedEvents, eventGaps]) {
    const range = { ...each.range(), end: each.key(seq) };
    const [last = 0] = await each.scanIds(reader, range, { limit: 1, reverse: true });
    const { hash } = (await each.readable.get(reader, last)) ?? chainStart;
    if (last > link.seq) link = { seq: last, hash };
  }
  return link;
}

export interface Gap {
  readonly first: number;
  readonly last: ChainLink;
}

/** Returns the first gap that ends at or after sequence number `seq`. */
export async function findGap(reader: Reader, seq: number): Promise<Gap | null> {
  const range = { ...eventGaps.range(), start: eventGaps.key(seq) };
  const [row] = await eventGaps.scan(reader, range, { limit: 1 });
  return row ? { first: row.value.seq, last: { seq: row.id, hash: row.value.hash } } : null;
}

/** Stores the gap, merged with any adjacent gaps. */
export async function putGap(transaction: Transaction, gap: Gap): Promise<void> {
  const before = gap.first === 1 ? null : await findGap(transaction, gap.first - 1);
  const isJoined = before !== null && before.last.seq === gap.first - 1;
  if (isJoined) eventGaps.delete(transaction, before.last.seq);
  const following = await findGap(transaction, gap.last.seq + 1);
  const { seq, hash } = following?.first === gap.last.seq + 1 ? following.last : gap.last;
  eventGaps.put(transaction, seq, { seq: isJoined ? before.first : gap.first, hash });
}

interface Skips {
  readonly skips: readonly { readonly after: number; readonly last: number }[];
}

/** The gaps whose events were lost, not purged. */
export const eventSkips = setting<Skips>("event-skips", {
  name: "the list of lost events",
  // All gaps then count as lost, so replication deletes and overwrites nothing because of one.
  async repair({ transaction }) {
    return { skips: [{ after: 0, last: (await logHead.get(transaction, null))?.seq ?? 0 }] };
  },
});

async function putSkip(transaction: Transaction, gap: Gap): Promise<void> {
  await putGap(transaction, gap);
  const before = (await eventSkips.get(transaction, null))?.skips ?? [];
  const skips = [...before, { after: gap.first - 1, last: gap.last.seq }];
  eventSkips.put(transaction, null, { skips: skips.slice(-skipsMax) });
}

/** Leaves the next numbers unused, because lost events may have had them. The chain stays intact. */
export async function skipEvents(transaction: Transaction, count: number): Promise<void> {
  const { seq, hash } = (await logHead.get(transaction, null)) ?? chainStart;
  const last = { seq: seq + count, hash };
  await putSkip(transaction, { first: seq + 1, last });
  logHead.put(transaction, null, last);
}

const termKinds = { project: 1, user: 2, operation: 3, "resource-type": 4, listed: 5 } as const;

export interface EventTerm {
  readonly kind: keyof typeof termKinds;
  readonly word: string;
}

export const listedTerm: EventTerm = { kind: "listed", word: "" };

/** The events that match each search term, newest first. */
export const eventTermRows = table({
  prefix: "Sz",
  key: fields({ kind: oneOf(termKinds), word: text, seq: falling }),
  value: empty,
  name: "the index entry of the event",
  repair: "delete",
});

/** Newest first, from event number `last` down to `first`. */
export function eventTermRange(
  { kind, word }: EventTerm,
  { first, last }: { readonly first: number; readonly last: number },
): Range {
  const { end } = eventTermRows.range({ kind, word, seq: first });
  return { start: eventTermRows.key({ kind, word, seq: last }), end };
}

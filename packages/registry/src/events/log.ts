// The event log. Consecutive sequence numbers and a hash chain reveal a missing or altered event.
//
//   event   version ‖ hash:32 ‖ payload, the bytes of the outbox row
//   head    version ‖ seq:varint ‖ hash:32
//   hash    sha256(hash of the event before ‖ seq:u64 ‖ payload); before the first: 32 zero bytes

import { createHash } from "node:crypto";
import { IoError } from "@sampan/env";
import type { Reader, Transaction } from "@sampan/kv/txn";
import { eventHeadKey, eventKey, eventsRange, readKey } from "../meta/keys.ts";
import { RecordReader, RecordWriter } from "../meta/record-bytes.ts";
import { findSetting, putSetting } from "../meta/settings.ts";
import type { ChainLink, LogEvent } from "./event.ts";
import { passGap, putGap } from "./gaps.ts";
import { decodeEvent } from "./outbox.ts";

const eventVersion = 1;
const headVersion = 1;
const hashBytes = 32;

export const chainStart: ChainLink = { seq: 0, hash: new Uint8Array(hashBytes) };

/** Returns the last link of the log, or `chainStart` if no event was ever logged. */
export async function readHead(reader: Reader): Promise<ChainLink> {
  const value = await reader.get(eventHeadKey());
  if (value === null) return chainStart;
  const record = new RecordReader(value, headVersion);
  return { seq: record.varint(), hash: record.rest() };
}

/**
 * Appends the payloads in order after `head`, which this transaction must have read. Writing the
 * head makes concurrent appends conflict, so no sequence number is assigned twice.
 */
export function appendEvents(
  transaction: Transaction,
  head: ChainLink,
  payloads: readonly Uint8Array[],
): ChainLink {
  let link = head;
  for (const payload of payloads) {
    link = nextLink(link, payload);
    const writer = new RecordWriter(eventVersion);
    writer.raw(link.hash);
    writer.raw(payload);
    transaction.put(eventKey(link.seq), writer.finish());
  }
  const writer = new RecordWriter(headVersion);
  writer.varint(link.seq);
  writer.raw(link.hash);
  transaction.put(eventHeadKey(), writer.finish());
  return link;
}

const skipsSetting = "event-skips";
/** Older skips count as purged events. */
const skipsMax = 100;

interface Skip {
  readonly after: number;
  readonly last: number;
}

async function readSkips(reader: Reader): Promise<readonly Skip[]> {
  return (await findSetting<{ skips: Skip[] }>(reader, skipsSetting))?.skips ?? [];
}

/** Leaves the next numbers unused, because lost commits may have had them. The chain stays intact. */
export async function skipEvents(transaction: Transaction, count: number): Promise<void> {
  const { seq, hash } = await readHead(transaction);
  const last = { seq: seq + count, hash };
  await putGap(transaction, { first: seq + 1, last });
  appendEvents(transaction, last, []);
  const skips = [...(await readSkips(transaction)), { after: seq, last: last.seq }];
  putSetting(transaction, skipsSetting, { skips: skips.slice(-skipsMax) });
}

/** Returns how many events were logged after `after` and up to `last`, including purged ones. */
export async function countLogged(reader: Reader, after: number, last: number): Promise<number> {
  let count = last - after;
  for (const skip of await readSkips(reader)) {
    count -= Math.max(0, Math.min(last, skip.last) - Math.max(after, skip.after));
  }
  return count;
}

function nextLink(before: ChainLink, payload: Uint8Array): ChainLink {
  const seq = before.seq + 1;
  const number = Buffer.allocUnsafe(8);
  number.writeBigUInt64BE(BigInt(seq));
  const hash = createHash("sha256").update(before.hash).update(number).update(payload).digest();
  return { seq, hash };
}

export interface EventPage {
  readonly events: readonly LogEvent[];
  readonly more: boolean;
}

/**
 * Returns the first `limit` (1 to 1,000) events after sequence number `after`; 0 starts at the
 * beginning.
 */
export async function readEvents(
  reader: Reader,
  page: { readonly after: number; readonly limit: number },
): Promise<EventPage> {
  const entries = await reader.scan(eventsRange(page.after), { limit: page.limit + 1 });
  const events = entries.slice(0, page.limit).map(({ key, value }) => readEntry(key, value));
  return { events, more: entries.length > page.limit };
}

/** Decodes a row of the log. */
export function readEntry(key: Uint8Array, value: Uint8Array): LogEvent {
  const { seq, payload } = decodeEntry(key, value);
  return { ...decodeEvent(payload), seq };
}

export interface StoredEvent extends ChainLink {
  readonly payload: Uint8Array;
}

export function decodeEntry(key: Uint8Array, value: Uint8Array): StoredEvent {
  const seq = Number(readKey(key).u64());
  const rest = new RecordReader(value, eventVersion).rest();
  if (rest.length < hashBytes) throw new IoError("corrupt", `event ${seq} is truncated`);
  return { seq, hash: rest.subarray(0, hashBytes), payload: rest.subarray(hashBytes) };
}

/** Returns the event's chain link, or null if the event is not in the log. */
export async function readLink(reader: Reader, seq: number): Promise<ChainLink | null> {
  const value = await reader.get(eventKey(seq));
  if (value === null) return null;
  return { seq, hash: decodeEntry(eventKey(seq), value).hash };
}

/** `checked` counts the intact events. Numbers that were purged or skipped do not count. */
export type ChainCheck =
  /** Continue from `last`, unless `done` shows that the end of the log was reached. */
  | {
      readonly type: "intact";
      readonly last: ChainLink;
      readonly done: boolean;
      readonly checked: number;
    }
  /** The event with this sequence number is missing, altered or inconsistent with the head. */
  | { readonly type: "broken"; readonly seq: number; readonly checked: number };

/** Verifies up to `limit` events after `from`. At the end of the log it also checks the head. */
export async function verifyEvents(
  reader: Reader,
  from: ChainLink,
  limit: number,
): Promise<ChainCheck> {
  const entries = await reader.scan(eventsRange(from.seq), { limit });
  let last = from;
  let checked = 0;
  for (const { key, value } of entries) {
    const stored = decodeEntry(key, value);
    if (stored.seq > last.seq + 1) last = await passGap(reader, last);
    const expected = nextLink(last, stored.payload);
    const intact = stored.seq === expected.seq && Buffer.compare(stored.hash, expected.hash) === 0;
    if (!intact) return { type: "broken", seq: expected.seq, checked };
    last = expected;
    checked += 1;
  }
  if (entries.length === limit) return { type: "intact", last, done: false, checked };
  last = await passGap(reader, last);
  const head = await readHead(reader);
  const ends = head.seq === last.seq && Buffer.compare(head.hash, last.hash) === 0;
  return ends
    ? { type: "intact", last, done: true, checked }
    : { type: "broken", seq: last.seq + 1, checked };
}

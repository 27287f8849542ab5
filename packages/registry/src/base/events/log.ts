// The event log. Consecutive sequence numbers and a hash chain reveal a missing or altered event.

import { createHash } from "node:crypto";
import type { Reader, Transaction } from "@sampan/kv/txn";
import type { ChainLink, LogEvent } from "./event.ts";
import {
  chainStart,
  decodeEntry,
  encodeEntry,
  eventSkips,
  eventsAfter,
  findGap,
  loggedEvents,
  logHead,
} from "./tables.ts";

/** Returns the last link of the log, or `chainStart` if no event was ever logged. */
export async function readHead(reader: Reader): Promise<ChainLink> {
  return (await logHead.get(reader, null)) ?? chainStart;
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
    transaction.put(loggedEvents.key(link.seq), encodeEntry({ hash: link.hash, payload })); // tidy: the hash covers these bytes
  }
  logHead.put(transaction, null, link);
  return link;
}

/** Returns how many events were logged after `after` and up to `last`, including purged ones. */
export async function countLogged(reader: Reader, after: number, last: number): Promise<number> {
  let count = last - after;
  for (const skip of (await eventSkips.get(reader, null))?.skips ?? []) {
    count -= Math.max(0, Math.min(last, skip.last) - Math.max(after, skip.after));
  }
  // After a repair, skips may overlap.
  return Math.max(0, count);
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
  const entries = await reader.scan(eventsAfter(page.after), { limit: page.limit + 1 });
  const events = entries.slice(0, page.limit).map(({ key, value }) => readEntry(key, value));
  return { events, more: entries.length > page.limit };
}

/** Decodes a row of the log. */
export function readEntry(key: Uint8Array, value: Uint8Array): LogEvent {
  return { ...loggedEvents.decode(value).event, seq: loggedEvents.idOf(key) };
}

/** Returns the event's chain link, or null if the event is not in the log. */
export async function readLink(reader: Reader, seq: number): Promise<ChainLink | null> {
  const value = await reader.get(loggedEvents.key(seq)); // tidy: decodes only the hash
  return value === null ? null : { seq, hash: decodeEntry(value).hash };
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
  const entries = await reader.scan(eventsAfter(from.seq), { limit });
  let last = from;
  let checked = 0;
  for (const { key, value } of entries) {
    const stored = { seq: loggedEvents.idOf(key), ...decodeEntry(value) };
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

/** Returns the end of the gap that starts right after `link`, or `link` if there is no such gap. */
async function passGap(reader: Reader, link: ChainLink): Promise<ChainLink> {
  const gap = await findGap(reader, link.seq + 1);
  return gap?.first === link.seq + 1 ? gap.last : link;
}

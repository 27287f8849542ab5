// The durable positions of event consumers (consumer.ts).
//
//   SV consumers 1 name:text    the sequence number of the last event that the consumer has passed

import type { Key, Reader, Transaction } from "@sampan/kv/txn";
import { textSegment } from "../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../meta/keys.ts";
import { decodeJson, encodeJson } from "../meta/record-bytes.ts";
import { scanPages } from "../meta/scan-pages.ts";
import { oneSnapshot } from "../meta/snapshot.ts";
import { countLogged, readHead } from "./log.ts";

const cursorVersion = 1;
const pageCursors = 1_000;

function cursorKey(name: string): Key {
  return bytes(featurePrefix("consumers", 1) + textSegment(name));
}

/** Returns the cursor's sequence number, or null if there is no cursor with this name. */
export async function findCursor(reader: Reader, name: string): Promise<number | null> {
  const value = await reader.get(cursorKey(name));
  return value === null ? null : decodeCursor(value);
}

function decodeCursor(value: Uint8Array): number {
  return decodeJson<{ readonly seq: number }>(value, cursorVersion).seq;
}

/** Returns the last event that every consumer has passed, or infinity if there are no consumers. */
export async function lowestCursor(reader: Reader): Promise<number> {
  let lowest = Number.POSITIVE_INFINITY;
  const range = under(featurePrefix("consumers", 1));
  for await (const entries of scanPages(oneSnapshot(reader), range, { limit: pageCursors })) {
    lowest = Math.min(lowest, ...entries.map(({ value }) => decodeCursor(value)));
  }
  return lowest;
}

export function putCursor(transaction: Transaction, name: string, seq: number): void {
  transaction.put(cursorKey(name), encodeJson(cursorVersion, { seq }));
}

/** Creates the cursor at the end of the log, unless it exists. */
export async function createCursor(transaction: Transaction, name: string): Promise<void> {
  if ((await findCursor(transaction, name)) !== null) return;
  putCursor(transaction, name, (await readHead(transaction)).seq);
}

/** After this commits, the consumer's handler commits nothing more in any process. */
export function deleteCursor(transaction: Transaction, name: string): void {
  transaction.delete(cursorKey(name));
}

/**
 * Returns the number of events after the cursor, or null if there is no such cursor. It includes
 * events that the consumer does not want, which the cursor passes within a few seconds.
 */
export async function readLag(reader: Reader, name: string): Promise<number | null> {
  const seq = await findCursor(reader, name);
  return seq === null ? null : await countLogged(reader, seq, (await readHead(reader)).seq);
}

// The durable positions of event consumers (consumer.ts).

import type { Reader, Transaction } from "@sampan/kv/txn";
import { text } from "../meta/key-formats.ts";
import { ignoreUnreadable } from "../meta/record-bytes.ts";
import { json, table } from "../meta/table.ts";
import { listValues } from "../meta/table-scans.ts";
import { countLogged, readHead } from "./log.ts";
import { skipEvents } from "./tables.ts";

/** The last event that each consumer has passed. After its deletion, a handler commits nothing more. */
export const cursors = table({
  prefix: ["consumers", 1],
  key: text,
  value: json<{ readonly seq: number }>(),
  name: "the position in the event log of",
  // No event may take effect twice. The unused number makes the consumer resynchronise instead.
  async repair({ transaction }) {
    const { seq } = await readHead(transaction);
    await skipEvents(transaction, 1);
    return { seq };
  },
});

/** Returns the cursor's sequence number, or null if there is no cursor with this name. */
export async function findCursor(reader: Reader, name: string): Promise<number | null> {
  return (await cursors.get(reader, name))?.seq ?? null;
}

/**
 * Returns the last event that every consumer has passed, or infinity if there are no consumers. A
 * consumer whose cursor is unreadable may have passed none.
 */
export async function lowestCursor(reader: Reader): Promise<number> {
  const all = await listValues(reader, cursors).catch(ignoreUnreadable);
  return all?.reduce((lowest, { seq }) => Math.min(lowest, seq), Number.POSITIVE_INFINITY) ?? 0;
}

export function putCursor(transaction: Transaction, name: string, seq: number): void {
  cursors.put(transaction, name, { seq });
}

/** Creates the cursor at the end of the log, unless it exists. */
export async function createCursor(transaction: Transaction, name: string): Promise<void> {
  // A damaged cursor exists too, and must not keep the background work from starting.
  if ((await transaction.get(cursors.key(name))) !== null) return;
  putCursor(transaction, name, (await readHead(transaction)).seq);
}

/**
 * Returns the number of events after the cursor, or null if there is no such cursor. It includes
 * events that the consumer does not want, which the cursor passes within a few seconds.
 */
export async function readLag(reader: Reader, name: string): Promise<number | null> {
  const seq = await findCursor(reader, name);
  return seq === null ? null : await countLogged(reader, seq, (await readHead(reader)).seq);
}

// The durable positions of event consumers (consumer.ts).

import type { Reader, Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../core/project-name.ts";
import { text } from "../meta/key-formats.ts";
import { ignoreUnreadable } from "../meta/record-bytes.ts";
import { json, table } from "../meta/table.ts";
import { listValues } from "../meta/table-scans.ts";
import { countLogged, readHead } from "./log.ts";
import { skipEvents } from "./tables.ts";

export interface Position {
  /** The last event that the consumer has passed. */
  readonly seq: number;
  /** The projects whose events after their own `seq` the consumer has passed without handling them. */
  readonly waiting?: readonly WaitingProject[] | undefined;
}

export interface WaitingProject {
  readonly project: ProjectName;
  readonly seq: number;
}

/** After the deletion of its cursor, a handler commits nothing more. */
export const cursors = table({
  prefix: ["consumers", 1],
  key: text,
  value: json<Position>(),
  name: "the position in the event log of",
  // No event may take effect twice. The unused number makes the consumer resynchronise instead.
  async repair({ transaction }) {
    const { seq } = await readHead(transaction);
    await skipEvents(transaction, 1);
    return { seq };
  },
});

/** Returns the event up to which the consumer has handled the events of every project. */
export function handledUpTo({ seq, waiting = [] }: Position): number {
  return Math.min(seq, ...waiting.map((each) => each.seq));
}

/** Returns `handledUpTo` of the cursor, or null if there is no cursor with this name. */
export async function findCursor(reader: Reader, name: string): Promise<number | null> {
  const position = await cursors.get(reader, name);
  return position === null ? null : handledUpTo(position);
}

/**
 * Returns the last event that every consumer has passed, or infinity if there are no consumers. A
 * consumer whose cursor is unreadable may have passed none.
 */
export async function lowestCursor(reader: Reader): Promise<number> {
  const all = await listValues(reader, cursors).catch(ignoreUnreadable);
  if (all === null) return 0;
  return all.reduce((low, each) => Math.min(low, handledUpTo(each)), Number.POSITIVE_INFINITY);
}

export function putCursor(transaction: Transaction, name: string, seq: number): void {
  cursors.put(transaction, name, { seq });
}

/** Creates the cursor at the end of the log, unless it exists. */
export async function createCursor(transaction: Transaction, name: string): Promise<void> {
  // A damaged cursor exists too, and must not keep the background work from starting.
  if (await cursors.has(transaction, name)) return;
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

// What the registries of one metadata store have written to the journal.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { findCursor } from "../../events/cursors.ts";
import { readHead } from "../../events/log.ts";
import { readEpoch } from "../../meta/epoch.ts";
import { type JournalState, needsFill, runsToMerge, withFillRequest } from "./state.core.ts";
import { journalNotes, journalState } from "./tables.store.ts";

export const journalCursor = "journal";

/** Returns null unless a branch has begun in the store's current epoch. */
export async function findState(reader: Reader): Promise<JournalState | null> {
  const [state, epoch] = await Promise.all([journalState.get(reader, null), readEpoch(reader)]);
  return state?.epoch === epoch.id ? state : null;
}

/** Call it after writing content without events. */
export async function requestJournalFill(transaction: Transaction): Promise<void> {
  const state = await findState(transaction);
  if (state !== null) journalState.put(transaction, null, withFillRequest(state));
}

export async function readProgress(reader: Reader) {
  const [state, cursor, head, notes] = await Promise.all([
    findState(reader),
    findCursor(reader, journalCursor),
    readHead(reader),
    reader.scan(journalNotes.range(), { limit: 1, keysOnly: true }),
  ]);
  const hasChanges = state === null || cursor !== head.seq || notes.length > 0;
  const needsUpkeep = state !== null && (needsFill(state) || runsToMerge(state.runs).length > 0);
  return { state, cursor, head: head.seq, hasChanges, needsUpkeep };
}

// What the registries of one metadata store have written to the journal.

import type { Reader } from "@sampan/kv/txn";
import { findCursor, hasRows, readEpoch, readHead } from "../../base/index.ts";
import { journalNotes } from "../../content/index.ts";
import { type JournalState, needsFill, runsToMerge, withGap } from "./state.core.ts";
import { journalState } from "./tables.store.ts";

export const journalCursor = "journal";

/** Returns null unless a branch has begun in the store's current epoch. */
export async function findState(reader: Reader): Promise<JournalState | null> {
  const [state, epoch] = await Promise.all([journalState.get(reader, null), readEpoch(reader)]);
  if (state?.epoch !== epoch.id) return null;
  // Release 0.5.0 has written last, and it passes over labels, rules and purges.
  return state.fullRevision === state.revision ? state : withGap(state);
}

export async function readProgress(reader: Reader) {
  const [state, cursor, head, hasNotes] = await Promise.all([
    findState(reader),
    findCursor(reader, journalCursor),
    readHead(reader),
    hasRows(reader, journalNotes.range()),
  ]);
  const hasChanges = state === null || cursor !== head.seq || state.fullSeq !== cursor || hasNotes;
  const needsUpkeep = state !== null && (needsFill(state) || runsToMerge(state.runs).length > 0);
  return { state, cursor, head: head.seq, hasChanges, needsUpkeep };
}

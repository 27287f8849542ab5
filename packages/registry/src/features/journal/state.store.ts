// What the registries of one metadata store have written to the journal.
//
//   SV journal 1    JSON: JournalState

import type { Reader, Transaction } from "@sampan/kv/txn";
import { findCursor } from "../../events/cursors.ts";
import { readHead } from "../../events/log.ts";
import { readEpoch } from "../../meta/epoch.ts";
import { bytes, featurePrefix } from "../../meta/keys.ts";
import { decodeJson, encodeJson, readable } from "../../meta/record-bytes.ts";
import { notesRange } from "./notes.store.ts";
import { type JournalState, needsFill, runsToMerge, withFillRequest } from "./state.core.ts";

const stateVersion = 1;
const stateKey = bytes(featurePrefix("journal", 1));

export const journalCursor = "journal";

/** Returns null unless a timeline has begun in the store's current epoch. */
export async function findState(reader: Reader): Promise<JournalState | null> {
  const [value, epoch] = await Promise.all([reader.get(stateKey), readEpoch(reader)]);
  const state = readable(value, (stored) => decodeJson<JournalState>(stored, stateVersion));
  return state?.epoch === epoch.id ? state : null;
}

export function putState(transaction: Transaction, state: JournalState): void {
  transaction.put(stateKey, encodeJson(stateVersion, state));
}

/** Call it after writing content without events. */
export async function requestJournalFill(transaction: Transaction): Promise<void> {
  const state = await findState(transaction);
  if (state !== null) putState(transaction, withFillRequest(state));
}

export async function readProgress(reader: Reader) {
  const [state, cursor, head, notes] = await Promise.all([
    findState(reader),
    findCursor(reader, journalCursor),
    readHead(reader),
    reader.scan(notesRange, { limit: 1, keysOnly: true }),
  ]);
  const hasChanges = state === null || cursor !== head.seq || notes.length > 0;
  const needsUpkeep = state !== null && (needsFill(state) || runsToMerge(state.runs).length > 0);
  return { state, cursor, head: head.seq, hasChanges, needsUpkeep };
}

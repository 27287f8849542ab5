// Tells the journal about a change that causes no event. The writer deletes the notes that it has read.

import type { Transaction } from "@sampan/kv/txn";
import type { ProjectName } from "../../core/project-name.ts";
import { keyOf } from "./entries.core.ts";
import { journalNotes, type Note } from "./tables.store.ts";

/** A note about a blob also covers the manifests with its digest, in all repositories. */
export function noteForJournal(transaction: Transaction, note: Note): void {
  journalNotes.put(transaction, { startTs: transaction.startTs, key: keyOf(note) }, note);
}

/** For a label that is deleted or restored with its project. */
export function noteLabelForJournal(
  transaction: Transaction,
  project: ProjectName,
  labelId: number,
): void {
  const id = { startTs: transaction.startTs, key: keyOf({ type: "label", id: labelId }) };
  journalNotes.put(transaction, id, { type: "project", project, labelId });
}

// Tells the journal about a change that causes no event. The writer deletes the notes that it has read.

import type { Transaction } from "@sampan/kv/txn";
import { fields, json, type ProjectName, table, text, u64 } from "../../base/index.ts";
import { type Ending, type Subject, subjectKey } from "./subjects.core.ts";

/** A note about a blob also covers the manifests with its digest, in all repositories. */
export function noteForJournal(transaction: Transaction, note: Note): void {
  journalNotes.put(transaction, { startTs: transaction.startTs, key: subjectKey(note) }, note);
}

/** For a label that is deleted or restored with its project. */
export function noteLabelForJournal(
  transaction: Transaction,
  project: ProjectName,
  labelId: number,
): void {
  const id = { startTs: transaction.startTs, key: subjectKey({ type: "label", id: labelId }) };
  journalNotes.put(transaction, id, { type: "project", project, labelId });
}

/** A note about a project's label names the project, and has the label's ID in `labelId`. */
export type Note = Exclude<Subject, { readonly type: "label" }> & {
  readonly labelId?: number;
  /** An earlier branch has this purge of the manifest. */
  readonly purgedMs?: number;
  readonly endings?: readonly Ending[];
};

/** `key` is the `subjectKey` of the object that changed. */
export const journalNotes = table({
  prefix: ["journal", 2],
  key: fields({ startTs: u64, key: text }),
  value: json<Note>(),
  name: "a note for the journal",
  repair: "custom",
});

// Tells the journal about a change that causes no event. The writer deletes the notes that it has read.

import type { Transaction } from "@sampan/kv/txn";
import { keyOf, type Subject } from "./entries.core.ts";
import { journalNotes } from "./tables.store.ts";

/** A note about a blob also covers the manifests with its digest, in all repositories. */
export function noteForJournal(transaction: Transaction, subject: Subject): void {
  journalNotes.put(transaction, { startTs: transaction.startTs, key: keyOf(subject) }, subject);
}

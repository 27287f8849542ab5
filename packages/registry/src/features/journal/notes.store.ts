// Tells the journal about a change that causes no event. The writer deletes the notes that it has read.
//
//   SV journal 2 startTs:u64 key:text    the object that changed

import type { Range, Transaction } from "@sampan/kv/txn";
import { textSegment, u64Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../meta/keys.ts";
import { decodeJson, encodeJson } from "../../meta/record-bytes.ts";
import { keyOf, type Subject } from "./entries.core.ts";

const noteVersion = 1;
const prefix = featurePrefix("journal", 2);

export const notesRange: Range = under(prefix);

/** A note about a blob also covers the manifests with its digest, in all repositories. */
export function noteForJournal(transaction: Transaction, subject: Subject): void {
  const key = prefix + u64Segment(transaction.startTs) + textSegment(keyOf(subject));
  transaction.put(bytes(key), encodeJson(noteVersion, subject));
}

export function decodeNote(value: Uint8Array): Subject {
  return decodeJson<Subject>(value, noteVersion);
}

// What eviction reads and writes. Its one key is `featurePrefix("trash", 20)`, with the ID of the entry
// that was evicted last.

import type { Key, Reader, Timestamp, Transaction } from "@sampan/kv/txn";
import { listWork, type WorkRow } from "../../../content/gc/work-queue.ts";
import {
  bytes,
  type CollectionStage,
  collectionKey,
  featurePrefix,
  keyAfter,
  readFeatureKey,
} from "../../../meta/keys.ts";
import { ageKey, agesRange, type EntryOf } from "../entries/keys.store.ts";

const lastEvictedKey = () => bytes(featurePrefix("trash", 20));
const rowsPage = 64;

export async function readLastEvicted(reader: Reader): Promise<string> {
  return Buffer.from((await reader.get(lastEvictedKey())) ?? []).toString();
}

export function putLastEvicted(transaction: Transaction, id: string): void {
  transaction.put(lastEvictedKey(), Buffer.from(id));
}

/** Returns a page of the entries of all projects. It decodes no record, so none can block it. */
export async function listByAge(reader: Reader, after: EntryOf | null): Promise<EntryOf[]> {
  const range = after === null ? agesRange() : { ...agesRange(), start: keyAfter(ageKey(after)) };
  return (await reader.scan(range, { limit: rowsPage, keysOnly: true })).map(({ key }) => {
    const segments = readFeatureKey(key);
    return { id: segments.text(), projectId: segments.u32() };
  });
}

/** Returns the keys of the last urgent rows that were queued after `fromTs`. */
export async function listUrgentWork(reader: Reader, stage: CollectionStage, fromTs: Timestamp) {
  let keys: Key[] = [];
  for (let after: Key | undefined = collectionKey(stage, fromTs); after !== undefined; ) {
    const rows: WorkRow[] = await listWork(reader, stage, { after, limit: rowsPage });
    keys = [...keys, ...rows.filter((row) => row.isUrgent).map(({ key }) => key)].slice(-rowsPage);
    after = rows[rowsPage - 1]?.key;
  }
  return keys;
}

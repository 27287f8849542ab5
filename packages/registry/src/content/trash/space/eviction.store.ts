// What eviction reads and writes.

import type { Key, Reader, Timestamp } from "@sampan/kv/txn";
import { plainText, single, table } from "../../../base/index.ts";
import { type CollectionStage, listWork, type WorkRow, workQueue } from "../../gc/work-queue.ts";
import type { EntryOf } from "../entries/keys.store.ts";
import { entriesByAge } from "../entries/records.store.ts";

const rowsPage = 64;

/** The ID of the entry that was evicted last. It is only compared, so any bytes will do. */
export const lastEvictedEntry = table({
  prefix: ["trash", 20],
  key: single,
  value: plainText,
  name: "the last eviction from the recycle bin",
  repair: "delete",
});

/** Returns a page of the entries of all projects. It decodes no record, so none can block it. */
export function listByAge(reader: Reader, after: EntryOf | null): Promise<EntryOf[]> {
  return entriesByAge.scanIds(reader, entriesByAge.range(null, after), { limit: rowsPage });
}

/** Returns the keys of the last urgent rows that were queued after `fromTs`. */
export async function listUrgentWork(reader: Reader, stage: CollectionStage, fromTs: Timestamp) {
  let keys: Key[] = [];
  for (
    let after: Key | undefined = workQueue.key({ stage, startTs: fromTs });
    after !== undefined;
  ) {
    const rows: WorkRow[] = await listWork(reader, stage, { after, limit: rowsPage });
    keys = [...keys, ...rows.filter((row) => row.isUrgent).map(({ key }) => key)].slice(-rowsPage);
    after = rows[rowsPage - 1]?.key;
  }
  return keys;
}

// Marks a store that a rebuild is filling from nothing. No registry starts on it until that has finished.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { formatRecord, setting } from "../../base/index.ts";

export const rebuildMarker = setting<object>("rebuilding", {
  name: "the marker of an unfinished rebuild",
  repair: () => ({}),
});

/** A damaged marker counts too, and the rebuild that finishes deletes it. */
export async function isRebuilding(reader: Reader): Promise<boolean> {
  return rebuildMarker.has(reader, null);
}

/** Returns true if the store is empty, or was when an interrupted rebuild began. */
export async function markIfEmpty(transaction: Transaction): Promise<boolean> {
  if (await formatRecord.has(transaction, null)) return isRebuilding(transaction);
  await transaction.lock([formatRecord.key(null)]);
  rebuildMarker.put(transaction, null, {});
  return true;
}

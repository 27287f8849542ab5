// What the simulation and the tests of recovery need to know about the registry's records.

import type { Key } from "@sampan/kv/txn";
import { blobRecords } from "../../../content/blobs/blob-records.ts";
import { hasPrefix } from "../../backup/backed-up.store.ts";
import { commitCounters } from "../tables.store.ts";

export { readEpoch } from "../../../base/meta/epoch.ts";
export { openJournal } from "../../journal/reader.ts";
export { type Alteration, withAlteredJournal } from "../../rebuild/testing/altered-journal.ts";
export { type Inventory, readInventory } from "../../rebuild/testing/inventory.ts";

/** Returns true for the key of a commit counter. The name is a released export. */
export function isProcessMark(key: Key): boolean {
  return hasPrefix(key, commitCounters.prefix);
}

export function isDamageMark(key: Key, value: Uint8Array): boolean {
  return hasPrefix(key, blobRecords.prefix) && blobRecords.decode(value).isDamaged === true;
}

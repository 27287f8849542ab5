// Keeps registries of 0.4.0 and earlier away from records that they would ignore or could not read.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { exclusiveFormat, formatRecord, formatVersion } from "../../meta/format.ts";
import { listCounters } from "../pulls/counters.store.ts";

/** Returns their instance IDs. One that has crashed is listed until the next `rollCall`. */
export async function listOlderRegistries(reader: Reader): Promise<string[]> {
  const counters = await listCounters(reader);
  return counters.filter((each) => each.format === undefined).map((each) => each.instance);
}

/** From this commit on, an older release refuses to start on the store or to restore its backups. */
export async function excludeOlderReleases(transaction: Transaction): Promise<void> {
  const record = await transaction.get(formatRecord.key(null));
  if (record?.length === 1 && record[0] === formatVersion)
    transaction.put(formatRecord.key(null), Uint8Array.of(exclusiveFormat));
}

// Damages a record, and repairs it as `sampan store repair-record` does.

import assert from "node:assert/strict";
import type { Key, Store } from "@sampan/kv/txn";
import { repairRecord } from "../../../operation/damaged-records/records.store.ts";

export async function damageAndRepair(
  store: Store,
  key: Key,
  nowMs = Date.UTC(2027, 0),
): Promise<void> {
  await store.transact(async (transaction) => transaction.put(key, Buffer.from("damaged")));
  await store.transact(async (transaction) => {
    const repair = { transaction, actor: "admin", nowMs, unusableHash: () => "" };
    assert.ok("name" in (await repairRecord(repair, key)));
  });
}

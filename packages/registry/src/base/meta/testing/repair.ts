// Damages a record, and repairs it as `sampan store repair-record` does.

import assert from "node:assert/strict";
import type { Key, Store } from "@sampan/kv/txn";
import { repairRecord } from "../../../operation/damaged-records/records.store.ts";

/** Only the first byte is damaged, so the rest of a binary record survives. */
export async function damageAndRepair(store: Store, key: Key, nowMs: number): Promise<void> {
  const outcome = await store.transact(async (transaction) => {
    const value = (await transaction.get(key)) ?? assert.fail("there is no such record");
    transaction.put(key, Buffer.concat([Uint8Array.of(0), value.subarray(1)]));
    return repairRecord({ transaction, actor: "admin", nowMs, unusableHash: () => "" }, key);
  });
  assert(outcome.type === "committed");
  assert.match(outcome.value.code, /deleted|replaced/);
}

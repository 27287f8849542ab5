// Checks that a store accepts writes.

import type { Store } from "@sampan/kv/txn";
import { settingKey } from "./keys.ts";

/** Deletes a key that never exists. Throws if the store refuses. A conflict with another probe is fine. */
export async function probeWrite(store: Store): Promise<void> {
  await store.transact(async (transaction) => transaction.delete(settingKey("write-probe")));
}

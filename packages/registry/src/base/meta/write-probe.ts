// Checks that a store accepts writes.

import type { Store } from "@sampan/kv/txn";
import { setting } from "./table.ts";

export const writeProbe = setting("write-probe", { name: "the write probe", repair: "delete" });

/** Deletes a key that never exists. Throws if the store refuses. A conflict with another probe is fine. */
export async function probeWrite(store: Store): Promise<void> {
  await store.transact(async (transaction) => writeProbe.delete(transaction, null));
}

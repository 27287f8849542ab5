// Test fixture: begins and ends the reasons of the hold, without a new epoch.

import assert from "node:assert/strict";
import type { Store } from "@sampan/kv/txn";
import { copyRecord } from "../copy.ts";
import { epochRecord, readEpoch } from "../epoch.ts";

export const reasonKinds = ["loss", "found", "disconnected", "restored", "moved"] as const;

/** Ends the reason if `sinceMs` is null. */
export async function setHold(
  store: Store,
  kind: (typeof reasonKinds)[number],
  sinceMs: number | null,
): Promise<void> {
  const outcome = await store.transact(async (transaction) => {
    if (kind === "loss") {
      const loss = sinceMs === null ? null : { noticedMs: sinceMs, evidence: "a test" };
      epochRecord.put(transaction, null, { ...(await readEpoch(transaction)), loss });
    } else if (sinceMs === null) copyRecord.delete(transaction, null);
    else copyRecord.put(transaction, null, { kind, sinceMs });
  });
  assert.equal(outcome.type, "committed");
}

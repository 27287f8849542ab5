// The lease that lets one process at a time forward the audit log, which keeps the entries in order.

import { ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  findForwarded,
  forwardingCursor,
  putCursor,
  runTransaction,
  setting,
  timedLease,
} from "../../base/index.ts";

export const forwardingLeases = setting<{ readonly owner: string; readonly untilMs: number }>(
  "audit-forwarding-lease",
  { name: "the lease of audit log forwarding", repair: "delete" },
);

export const forwardingLease = timedLease({
  table: forwardingLeases,
  // It is never renewed, so it lasts three times as long as sending a batch may take.
  leaseMs: 30_000,
  tokenOf: ({ owner }) => owner,
  recordOf: (owner, untilMs) => ({ owner, untilMs }),
  onRelease: "expire",
});

/** Returns false if another process has the lease, or has moved the cursor from `after`. */
export async function takeLease(
  store: Store,
  {
    owner,
    after,
    nowMs,
  }: { readonly owner: string; readonly after: number; readonly nowMs: number },
): Promise<boolean> {
  const taken = await runTransaction<boolean, never>(store, async (transaction) => {
    if ((await findForwarded(transaction)) !== after) return ok(false);
    return ok(await forwardingLease.take(transaction, owner, nowMs));
  });
  return taken.ok && taken.value;
}

/** Moves the cursor forward to `seq`, and releases the lease. */
export async function releaseLease(store: Store, owner: string, seq: number): Promise<void> {
  await runTransaction<null, never>(store, async (transaction) => {
    const stored = await findForwarded(transaction);
    if (stored !== null && stored < seq) putCursor(transaction, forwardingCursor, seq);
    await forwardingLease.release(transaction, owner);
    return ok(null);
  });
}

// The position of audit log forwarding in the event log, and the lease that lets one process at a
// time send, which keeps the entries in order. The cursor exists only while forwarding is on.

import { isDueAt, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { createCursor, deleteCursor, findCursor, putCursor } from "../../events/cursors.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { findSetting, putSetting } from "../../meta/settings.ts";

const cursorName = "audit-forwarding";
const leaseSetting = "audit-forwarding-lease";

export interface Lease {
  readonly owner: string;
  /** Wall clock, milliseconds since the epoch. */
  readonly untilMs: number;
}

/** Call it in the transaction that sets the endpoint. A new endpoint continues at the old cursor. */
export async function switchForwarding(transaction: Transaction, endpoint: string): Promise<void> {
  if (endpoint === "") deleteCursor(transaction, cursorName);
  else await createCursor(transaction, cursorName);
}

/** Returns the last event that was forwarded, or null if forwarding is off. */
export function findForwarded(reader: Reader): Promise<number | null> {
  return findCursor(reader, cursorName);
}

/** Returns false if another process has the lease, or has moved the cursor from `after`. */
export async function takeLease(
  store: Store,
  { after, nowMs, ...lease }: Lease & { readonly after: number; readonly nowMs: number },
): Promise<boolean> {
  const taken = await runTransaction<boolean, never>(store, async (transaction) => {
    const held = await findSetting<Lease>(transaction, leaseSetting);
    if (
      held !== null &&
      held.owner !== lease.owner &&
      !isDueAt(held.untilMs, lease.untilMs - nowMs, nowMs)
    )
      return ok(false);
    if ((await findForwarded(transaction)) !== after) return ok(false);
    putSetting(transaction, leaseSetting, lease);
    return ok(true);
  });
  return taken.ok && taken.value;
}

/** Moves the cursor forward to `seq`, and releases the lease. */
export async function releaseLease(store: Store, owner: string, seq: number): Promise<void> {
  await runTransaction<null, never>(store, async (transaction) => {
    const stored = await findForwarded(transaction);
    if (stored !== null && stored < seq) putCursor(transaction, cursorName, seq);
    if ((await findSetting<Lease>(transaction, leaseSetting))?.owner === owner) {
      putSetting(transaction, leaseSetting, { owner, untilMs: 0 });
    }
    return ok(null);
  });
}

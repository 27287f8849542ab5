// The position of audit log forwarding in the event log. The cursor exists only while forwarding is on.

import type { Reader, Transaction } from "@sampan/kv/txn";
import { createCursor, cursors, findCursor } from "./cursors.ts";

export const forwardingCursor = "audit-forwarding";

/** Call it in the transaction that sets the endpoint. A new endpoint continues at the old cursor. */
export async function switchForwarding(transaction: Transaction, endpoint: string): Promise<void> {
  if (endpoint === "") cursors.delete(transaction, forwardingCursor);
  else await createCursor(transaction, forwardingCursor);
}

/** Returns the last event that was forwarded, or null if forwarding is off. */
export function findForwarded(reader: Reader): Promise<number | null> {
  return findCursor(reader, forwardingCursor);
}

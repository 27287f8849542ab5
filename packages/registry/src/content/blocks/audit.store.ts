// Writes the changes of blocks to the audit log. Another registry gets a limited number of entries an hour.

import type { Transaction } from "@sampan/kv/txn";
import { type Actor, createOutbox } from "../../base/index.ts";
import { type Block, loggedChanges } from "./tables.store.ts";

export interface BlockChange {
  /** One with no scopes left is deleted, if it is from another registry. */
  readonly block: Block;
  /** Without it, the audit log has no entry. */
  readonly operation?: "create" | "update" | "delete" | undefined;
  readonly details?: string;
  /** The block's source has made the change, and not a user of this registry. */
  readonly isReceived?: boolean;
}

const hourMs = 3_600_000;
const entriesMax = 200;
/** Further sources of one hour share a count. */
const sourcesMax = 1_000;

export async function auditChanges(
  transaction: Transaction,
  changes: readonly BlockChange[],
  { actor, nowMs }: Actor,
): Promise<void> {
  const outbox = createOutbox(transaction, { actor, occurredMs: nowMs });
  const hour = Math.floor(nowMs / hourMs);
  const stored = await loggedChanges.get(transaction, null);
  // A process whose clock is a little behind must not start the count again.
  const isCurrent = stored !== null && (stored.hour === hour || stored.hour === hour + 1);
  const counts = new Map(isCurrent ? stored.counts : []);
  let hasCounted = false;
  for (const { block, operation, isReceived, details = block.reason } of changes) {
    if (operation === undefined) continue;
    const { digest, image, source } = block;
    let note = "";
    if (isReceived) {
      const key = counts.has(source) || counts.size < sourcesMax ? source : "";
      const count = (counts.get(key) ?? 0) + 1;
      if (count > entriesMax) continue;
      if (count === entriesMax) note = `further changes by ${source} in this hour are not logged; `;
      counts.set(key, count);
      hasCounted = true;
    }
    const name = image === "" ? digest : `${image}@${digest}`;
    const entry = { operation, name, details: note + details, project: null };
    outbox.add({ type: "managed", resource: "block", ...entry });
  }
  if (hasCounted)
    loggedChanges.put(transaction, null, {
      hour: isCurrent ? stored.hour : hour,
      counts: [...counts],
    });
}

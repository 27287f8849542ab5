// Deletes the events that are excluded from the audit log, once every consumer has read them.

import { type Env, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { lowestCursor } from "../../base/events/cursors.ts";
import { findListingStart, isExcluded } from "../../base/events/exclusions.ts";
import { readHead } from "../../base/events/log.ts";
import { purgeEventsBefore } from "../../base/events/purge.ts";
import { runTransaction } from "../../base/meta/outcome.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { isReadOnly } from "../../base/settings/system/configuration.store.ts";
import { excludedSweep } from "./sweeps.store.ts";

export async function sweepExcluded(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const span = await withSnapshot(store, readSpan);
  if (span === null || span.after === span.head || (await isReadOnly(store))) return;
  const purge = { span, isMeant: isExcluded, dryRun: false };
  if (span.last > span.after) await purgeEventsBefore(env, store, purge, signal);
  await runTransaction<null, never>(store, async (transaction) => {
    excludedSweep.put(transaction, null, { last: span.last, head: span.head });
    return ok(null);
  });
}

async function readSpan(reader: Reader) {
  const start = await findListingStart(reader);
  if (start === null) return null;
  const previous = await excludedSweep.get(reader, null);
  const after = previous?.last ?? start - 1;
  const last = Math.max(after, Math.min(previous?.head ?? 0, await lowestCursor(reader)));
  return { after, last, head: (await readHead(reader)).seq };
}

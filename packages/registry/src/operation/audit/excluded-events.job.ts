// Deletes the events that are excluded from the audit log, once every consumer has read them.

import { type Env, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import {
  findListingStart,
  isExcluded,
  isReadOnly,
  lowestCursor,
  purgeEventsBefore,
  readHead,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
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

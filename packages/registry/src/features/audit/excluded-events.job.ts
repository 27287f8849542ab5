// Deletes the events that are excluded from the audit log, once every consumer has read them.

import { type Env, ok } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { lowestCursor } from "../../events/cursors.ts";
import { findListingStart, isExcluded } from "../../events/exclusions.ts";
import { readHead } from "../../events/log.ts";
import { purgeEventsBefore } from "../../events/purge.ts";
import { runTransaction } from "../../meta/outcome.ts";
import { findSetting, putSetting } from "../../meta/settings.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { isReadOnly } from "../configuration/configuration.store.ts";

const sweepSetting = "audit-excluded-sweep";

interface Sweep {
  /** The last event that was examined. */
  readonly last: number;
  /** The end of the log at that time. The next sweep stops there, to spare readers without a cursor. */
  readonly head: number;
}

export async function sweepExcluded(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const span = await withSnapshot(store, readSpan);
  if (span === null || span.after === span.head || (await isReadOnly(store))) return;
  const purge = { span, isMeant: isExcluded, dryRun: false };
  if (span.last > span.after) await purgeEventsBefore(env, store, purge, signal);
  await runTransaction<null, never>(store, async (transaction) => {
    putSetting(transaction, sweepSetting, { last: span.last, head: span.head } satisfies Sweep);
    return ok(null);
  });
}

async function readSpan(reader: Reader) {
  const start = await findListingStart(reader);
  if (start === null) return null;
  const previous = await findSetting<Sweep>(reader, sweepSetting);
  const after = previous?.last ?? start - 1;
  const last = Math.max(after, Math.min(previous?.head ?? 0, await lowestCursor(reader)));
  return { after, last, head: (await readHead(reader)).seq };
}

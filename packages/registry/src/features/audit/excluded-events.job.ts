// Deletes the events that are excluded from the audit log, once every consumer has read them.

import { type Env, errorMessage, ok } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Reader, Store } from "@sampan/kv/txn";
import { lowestCursor } from "../../events/cursors.ts";
import { findListingStart, isExcluded } from "../../events/exclusions.ts";
import { readHead } from "../../events/log.ts";
import { purgeEventsBefore } from "../../events/purge.ts";
import { isStoreFailure, runTransaction } from "../../meta/outcome.ts";
import { findSetting, putSetting } from "../../meta/settings.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import { isReadOnly } from "../configuration/configuration.store.ts";

const intervalMs = 10 * 60_000;
const sweepSetting = "audit-excluded-sweep";

interface Sweep {
  /** The last event that was examined. */
  readonly last: number;
  /** The end of the log at that time. The next sweep stops there, to spare readers without a cursor. */
  readonly head: number;
}

export function runExcludedSweeps(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const run = () =>
    sweepExcluded(env, store, signal).catch((error: unknown) => {
      if (signal.aborted) return;
      if (!isStoreFailure(error)) throw error;
      env.log.warn("cannot delete excluded audit events", { error: errorMessage(error) });
    });
  return runPeriodically(env.clock, { delayMs: intervalMs, intervalMs, run }, signal);
}

export async function sweepExcluded(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const span = await withSnapshot(store, readSpan);
  if (span === null || span.after === span.head || (await isReadOnly(store))) return;
  const purge = { span, beforeMs: Number.POSITIVE_INFINITY, isMeant: isExcluded, dryRun: false };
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

// Deletes the pulls that have been in the audit log for their retention period. Each sweep continues
// where the last one stopped, so the entries that stay are not read again.

import { type Env, ok } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  isReadOnly,
  type LogEvent,
  lowestCursor,
  oldSpans,
  purgeEventsBefore,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import { readPullRetention } from "./pull-retention.ts";
import { pullSweep } from "./sweeps.store.ts";

export async function sweepPulls(env: Env, store: Store, signal: AbortSignal): Promise<void> {
  const readKeptMs = () => withSnapshot(store, (reader) => readPullRetention(env, reader));
  const keptMs = await readKeptMs();
  if (!Number.isFinite(keptMs)) return;
  const [sweep, lastRead] = await withSnapshot(store, (reader) =>
    Promise.all([pullSweep.get(reader, null), lowestCursor(reader)]),
  );
  const isMeant = ({ type }: LogEvent) => type === "artifact.pulled";
  const age = { after: sweep?.last ?? 0, keptMs, lastRead };
  for await (const span of oldSpans(env, store, age, signal)) {
    // The first sweep of a large log takes hours, and must obey a change of the settings.
    if ((await isReadOnly(store)) || (await readKeptMs()) !== keptMs) return;
    await purgeEventsBefore(env, store, { span, isMeant, dryRun: false }, signal);
    await runTransaction<null, never>(store, async (transaction) => {
      pullSweep.put(transaction, null, { last: span.last });
      return ok(null);
    });
  }
}

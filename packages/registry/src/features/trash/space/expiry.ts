// Removes the entries and the deleted projects whose period is over. Any number of processes may do so.

import type { Env } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import { keyAfter } from "../../../meta/keys.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import { isReadOnly } from "../../configuration/configuration.store.ts";
import { findProjectById } from "../../projects/projects.store.ts";
import { entriesRange, entryKey } from "../entries/keys.store.ts";
import { decodeRecord, type TrashEntry } from "../entries/records.store.ts";
import { removeEntry } from "../entries/removal.store.ts";
import { keptMsOf, readTrashPeriod } from "../period/period.store.ts";
import { expireDeletedProjects, findDeletedProject } from "../projects/deleted.store.ts";

/** Returns the number of entries removed. It reads only the oldest entry of a project with none due. */
export async function expireTrash(
  env: Env,
  store: Store,
  { graceMs, signal }: { readonly graceMs: number; readonly signal: AbortSignal },
): Promise<number> {
  let removed = 0;
  let { start } = entriesRange(null);
  while (!signal.aborted && !(await isReadOnly(store))) {
    const nowMs = env.clock.now();
    const next = await withSnapshot(store, (reader) => readNext(reader, start));
    if (next === null) {
      await expireDeletedProjects(store, nowMs);
      break;
    }
    const { entry, keptMs } = next;
    const ageMs = nowMs - entry.deletedMs;
    if (ageMs < keptMs) start = entriesRange(entry.projectId + 1).start;
    else {
      // The time in the bin counts as the grace period of garbage collection.
      const result = await removeEntry(store, entry, { nowMs, isUrgent: ageMs >= graceMs });
      if (result.ok && result.value) removed += 1;
      start = keyAfter(entryKey(entry));
    }
    await env.clock.sleep(0);
  }
  return removed;
}

/** The period is read for each entry, so that correcting a wrong one stops the removals at once. */
async function readNext(reader: Reader, start: Uint8Array) {
  const [row] = await reader.scan({ ...entriesRange(null), start }, { limit: 1 });
  if (row === undefined) return null;
  const entry = decodeRecord<TrashEntry>(row.value);
  const project =
    (await findProjectById(reader, entry.projectId)) ??
    (await findDeletedProject(reader, entry.projectId))?.project;
  // Without the project's record, nothing can restore the entry.
  return { entry, keptMs: project ? keptMsOf(await readTrashPeriod(reader, project)) : 0 };
}

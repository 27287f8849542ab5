// Removes the entries and the deleted projects whose period is over. Any number of processes may do so.
// An entry with a running image stays until that has stopped.

import { type Env, skewMsMax } from "@sampan/env";
import type { Entry, Key, Reader, Store } from "@sampan/kv/txn";
import {
  findDeletedProject,
  findProjectById,
  isReadOnly,
  keyAfter,
  readAge,
  withSnapshot,
} from "../../base/index.ts";
import {
  entryIn,
  idPrefixAt,
  isCatchingUp,
  isEntryProtected,
  isInOrder,
  keptMsOf,
  listedEntries,
  readEntryAge,
  readTrashPeriod,
  removeEntry,
  skipUnreadable,
} from "../../content/index.ts";
import { expireDeletedProjects } from "./projects/deleted.store.ts";

/** Returns the number of entries removed. It reads only the oldest entry of a project with none due. */
export async function expireTrash(
  env: Env,
  store: Store,
  { graceMs, signal }: { readonly graceMs: number; readonly signal: AbortSignal },
): Promise<number> {
  let removed = 0;

  /** Returns the key to continue at, or null for the next entry. */
  async function expire(row: Entry): Promise<Key | null> {
    const entry = await withSnapshot(store, (reader) => entryIn(reader, row));
    const { projectId, deletedMs } = entry;
    const period = await withSnapshot(store, (reader) => periodOf(reader, projectId));
    const nowMs = env.clock.now();
    if (period !== null) {
      const keptMs = keptMsOf(period, deletedMs);
      if ((await readEntryAge(env.clock, store, period, entry.id)) < keptMs) {
        if (!isInOrder(env.clock, period, entry.id, keptMs)) return null;
        // Entries with a shorter period, or with a time in the future, may still be due.
        const untilMs = period.former?.untilMs ?? 0;
        const nextMs = nowMs + skewMsMax;
        return listedEntries.key({
          projectId,
          id: idPrefixAt(deletedMs < untilMs ? Math.min(untilMs, nextMs) : nextMs),
        });
      }
    }
    // The time in the bin counts as the grace period of garbage collection.
    const result = await removeEntry(store, entry, {
      nowMs,
      ...(period !== null && { isKept: isEntryProtected }),
      isUrgent: (await readAge(env.clock, store, [deletedMs])) >= graceMs,
    });
    if (result.ok && result.value) removed += 1;
    return null;
  }

  if (await withSnapshot(store, isCatchingUp)) return 0;
  const range = { ...listedEntries.range() };
  while (!signal.aborted && !(await isReadOnly(store))) {
    const [row] = await withSnapshot(store, (reader) => reader.scan(range, { limit: 1 }));
    if (row === undefined) {
      await expireDeletedProjects(store, env.clock);
      break;
    }
    const next = await expire(row).catch(skipUnreadable(env));
    range.start = next !== null && Buffer.compare(next, row.key) > 0 ? next : keyAfter(row.key);
    await env.clock.sleep(0);
  }
  return removed;
}

/**
 * It is read for each entry, so that correcting a wrong period stops the removals at once. Returns null
 * if the project's record is gone, because nothing can restore its entries then.
 */
async function periodOf(reader: Reader, id: number) {
  const project =
    (await findProjectById(reader, id)) ?? (await findDeletedProject(reader, id))?.project;
  return project ? readTrashPeriod(reader, project) : null;
}

// Decides in which projects a lost purge is repeated. Several can have had one name, and each keeps its
// own recycle bin.

import { type Cut, type LostPurge, lastArrivalMs, presenceOf } from "../../content/index.ts";
import type { DeletionEntry, StoredEntry } from "../journal/entries.core.ts";
import type { Holder } from "./purge.store.ts";

interface Purge {
  readonly deletedMs: number;
  /** The arrival that the purge has ended, or 0 if that is unknown. */
  readonly arrivedMs: number;
}

/** Takes the manifest's entry in each branch, the oldest first. Returns null if nothing is to be purged. */
export function decidePurge(
  entries: readonly StoredEntry[],
  holders: readonly Holder[],
  cut: Cut,
): LostPurge | null {
  const found = holders.flatMap((holder) => {
    let purge: Purge | null = null;
    for (const entry of entries) {
      const ending = entry.type === "deletion" ? endingIn(entry, holder, holders) : undefined;
      if (entry.type === "deletion" && ending?.isPermanent) {
        purge = { deletedMs: ending.deletedMs, arrivedMs: entry.arrivedMs ?? 0 };
      } else if (purge !== null && isPushedAgain(entry, purge, holders)) purge = null;
    }
    if (purge === null || holder.records.length === 0) return [];
    const { deletedMs } = purge;
    // Without a cut, the purge may be older than the store's push.
    const isOlder =
      cut.branch === "" && holder.records.some((it) => (presenceOf(it)[0] ?? 0) > deletedMs);
    return isOlder ? [] : [{ id: holder.id, deletedMs }];
  });
  if (found.length === 0) return null;
  return {
    deletedMs: Math.max(...found.map(({ deletedMs }) => deletedMs)),
    projectIds: found.map(({ id }) => id),
  };
}

/** Returns how the manifest ended in one of the projects that have had its name. */
export function endingIn(
  deletion: DeletionEntry,
  holder: Omit<Holder, "records">,
  holders: readonly Holder[] = [],
) {
  // An event of release 0.5.0 has only the name.
  if (deletion.endings === undefined)
    return holder.isLive || holders.length === 1 ? deletion : undefined;
  // An ID that the store lacks is the one that a rebuild has given to the project.
  return deletion.endings.findLast(
    ({ id, createdMs }) =>
      createdMs === holder.createdMs &&
      (id === holder.id || !holders.some((it) => it.id === id && it.createdMs === createdMs)),
  );
}

/** A later branch may have had the manifest from older metadata, or from a new push. */
function isPushedAgain(entry: StoredEntry, purge: Purge, holders: readonly Holder[]): boolean {
  if (entry.type !== "manifest" && entry.type !== "deletion") return false;
  const { arrivedMs = 0 } = entry;
  // A push that came before the repetition of the purge has left the manifest's record as it was.
  if (arrivedMs > purge.deletedMs) return true;
  // The clock of the purge may have been ahead, so only what the store has from before counts as old.
  const records = holders.flatMap((it) => it.records);
  return entry.type === "manifest"
    ? !records.some(({ pushedMs }) => pushedMs === entry.pushedMs)
    : arrivedMs > Math.max(purge.arrivedMs, ...records.map(lastArrivalMs));
}

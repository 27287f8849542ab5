// Removes an entry from the recycle bin, after a restore, a purge or its expiry. The first transaction
// unlists it, so a listed entry is always whole. An entry of ordinary size needs no second one.

import { ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type CommitFailure,
  findProjectById,
  readable,
  rowsIn,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import { repositoryDeletions } from "../../gc/tables.ts";
import { addWork, type WorkItem } from "../../gc/work-queue.ts";
import { type EntryOf, holdKeys } from "./keys.store.ts";
import {
  deletedDescriptions,
  entriesByMember,
  entriesByPath,
  entriesByTag,
  entryMembers,
  entryTags,
  entryTagsRange,
  findEntry,
  listedEntries,
  listingKeys,
  repositoryOf,
  stepKeys,
  type TrashEntry,
  unlistedEntries,
} from "./records.store.ts";

export interface EntryRemoval {
  /** Wall clock, milliseconds since the epoch. */
  readonly nowMs: number;
  /** Garbage collection skips the grace period for what the removal frees. */
  readonly isUrgent?: boolean;
  /** Leaves an entry that is listed. */
  readonly onlyUnlisted?: boolean;
  /** Set by an automatic removal, and asked in the transaction that would unlist the entry. */
  readonly isKept?: (transaction: Transaction, entry: TrashEntry) => Promise<boolean>;
  /** Runs in the transaction that unlists the entry, for example to add an event. */
  readonly onUnlist?: (transaction: Transaction, entry: TrashEntry) => void;
}

/** Returns false if the entry was not listed, or is kept. */
export async function removeEntry(
  store: Store,
  of: EntryOf,
  how: EntryRemoval,
): Promise<Result<boolean, CommitFailure>> {
  let wasListed = false;
  for (;;) {
    const step = await runTransaction<boolean, never>(store, async (transaction) => {
      const listed = how.onlyUnlisted ? null : await findEntry(transaction, of);
      const unlisted = listed === null ? await unlistedEntries.get(transaction, of) : null;
      const entry = listed ?? unlisted?.entry;
      if (entry === undefined) return ok(true);
      if (listed !== null) {
        wasListed = !(await how.isKept?.(transaction, entry));
        if (!wasListed) return ok(true);
        unlistEntry(transaction, entry);
        how.onUnlist?.(transaction, entry);
        await removeUnusedDescription(transaction, entry);
      }
      const isUrgent = how.isUrgent === true || unlisted?.isUrgent === true;
      const items: WorkItem[] = [];
      const isDone = await removeRows(transaction, entry, items);
      addWork(transaction, "freed", { atMs: how.nowMs, items, isUrgent });
      if (isDone) unlistedEntries.delete(transaction, of);
      else unlistedEntries.put(transaction, of, { entry, isUrgent });
      return ok(isDone);
    });
    if (!step.ok) return step;
    if (step.value) return ok(wasListed);
  }
}

/** Unlists the entry in the caller's transaction. `removeEntry` or the collector removes its rows. */
export function unlistEntry(transaction: Transaction, entry: TrashEntry): void {
  for (const key of [listedEntries.key(entry), ...listingKeys(entry)]) transaction.delete(key);
  unlistedEntries.put(transaction, entry, { entry });
}

/** Returns true if no row is left. */
async function removeRows(
  transaction: Transaction,
  entry: TrashEntry,
  freed: WorkItem[],
): Promise<boolean> {
  let keys = 0;
  for await (const { key } of rowsIn(transaction, entryTagsRange(entry, null))) {
    if (keys >= stepKeys) return false;
    transaction.delete(key);
    entriesByTag.delete(transaction, { ...entry, tag: entryTags.idOf(key).tag });
    keys += 2;
  }
  const members = entryMembers.range({ projectId: entry.projectId, id: entry.id });
  for await (const { key, value } of rowsIn(transaction, members)) {
    if (keys >= stepKeys) return false;
    const member = readable(value, entryMembers.decode);
    transaction.delete(key);
    keys += 1;
    // The references of a damaged member are unknown, so its content stays.
    if (member === null) continue;
    const indexed = entriesByMember.key({ ...entry, digest: member.digest });
    const rows = [indexed, ...holdKeys(entry, member)];
    for (const row of rows) transaction.delete(row);
    keys += rows.length;
    freed.push({ kind: "content", digest: member.digest });
    for (const digest of member.blobs) freed.push({ kind: "blob", digest });
  }
  return true;
}

/** A deleted repository's description goes with its last entry. */
async function removeUnusedDescription(transaction: Transaction, entry: TrashEntry): Promise<void> {
  if (!(await deletedDescriptions.has(transaction, entry))) return;
  const others = entriesByPath.range({ projectId: entry.projectId, path: entry.path });
  if ((await entriesByPath.scanIds(transaction, others, { limit: 1 })).length > 0) return;
  // A deletion that is still running adds further entries.
  if (!(await isInDeletion(transaction, entry))) deletedDescriptions.delete(transaction, entry);
}

async function isInDeletion(reader: Reader, entry: TrashEntry): Promise<boolean> {
  const project = await findProjectById(reader, entry.projectId);
  if (project === null) return false;
  return repositoryDeletions.has(reader, repositoryOf(project, entry));
}

/** An entry that is still being written after this long belongs to a deletion that has failed. */
const abandonedMs = 60 * 60_000;
const unlistedPage = 256;

/**
 * Removes a page of unlisted entries: those that `isPurged` selects, urgently, or else all that no
 * deletion is writing. Returns true if it removed any.
 */
export async function removeUnlistedEntries(
  store: Store,
  nowMs: number,
  isPurged?: (entry: TrashEntry) => boolean,
): Promise<boolean> {
  const due = await withSnapshot(store, async (reader) => {
    const entries: TrashEntry[] = [];
    for await (const { value } of rowsIn(reader, unlistedEntries.range())) {
      const { entry, walk } = readable(value, unlistedEntries.decode) ?? {};
      if (entry === undefined || isPurged?.(entry) === false) continue;
      const isRecent = nowMs - entry.deletedMs < abandonedMs;
      if (!isPurged && walk !== undefined && (isRecent || (await isInDeletion(reader, entry))))
        continue;
      if (entries.push(entry) === unlistedPage) break;
    }
    return entries;
  });
  const how = { nowMs, onlyUnlisted: true, isUrgent: isPurged !== undefined };
  for (const entry of due) if (!(await removeEntry(store, entry, how)).ok) return false;
  return due.length > 0;
}

// Decides which of two rows about one object counts, in one branch and across branches.

import {
  type BlobEntry,
  type DeletionEntry,
  deletionOf,
  type Fill,
  type History,
  hasHistory,
  hasPurge,
  isDeletedAfter,
  type JournalEntry,
  type LiveEntry,
  type ManifestEntry,
  madeMs,
  type Row,
  type StoredEntry,
  subjectOf,
  withEndings,
  withHistory,
} from "./entries.core.ts";

/** Combines two rows of one object in one branch. */
export function newerRow(a: Row, b: Row): Row {
  const [older, newer] = a.run <= b.run ? [a, b] : [b, a];
  const [was, is] = [older.entry, newer.entry];
  if (is.type === "unreadable") return { run: newer.run, entry: withoutPurge(was) };
  if (!hasHistory(was) || !hasHistory(is)) return newer;
  if (was.type === "deletion" && is.type === "deletion" && isWrittenLate(is, was)) {
    return { ...older, entry: withEarlierEndings(was, is) };
  }
  let entry = withEarlierEndings(withHistory(is, was), was);
  if (entry.type === "manifest" && was.type === "deletion") {
    entry = withHistory(entry, { removedMs: was.deletedMs });
  } else if (entry.type === "manifest" && was.type === "manifest" && was.labels !== undefined) {
    // A row of release 0.5.0 has no labels, which does not mean that they were removed.
    entry = { labels: was.labels, ...entry };
  }
  return { run: newer.run, entry };
}

/** A deletion in an unknown project may have followed a new push to any project that had purged it. */
function withEarlierEndings<Entry extends History & { readonly type: string }>(
  entry: Entry,
  earlier: History,
): Entry {
  return entry.type === "deletion" && entry.endings === undefined
    ? entry
    : withEndings(entry, earlier);
}

/** A manifest that has a record, even an unreadable one, has arrived again since its purge. */
function withoutPurge(entry: StoredEntry): StoredEntry {
  if (entry.type !== "deletion") return entry;
  const { isPermanent: _, endings: __, ...deletion } = entry;
  return deletion;
}

/** A note or a second writer can put the earlier of two deletions into the later run. */
function isWrittenLate(is: DeletionEntry, was: DeletionEntry): boolean {
  if (is.deletedMs >= was.deletedMs) return false;
  // Another arrival shows that the purge came first, and that a wrong clock has dated it.
  if (was.isPermanent) return madeMs(is) <= (was.arrivedMs ?? Infinity);
  return is.isPermanent === true && is.deletedMs < madeMs(was) && madeMs(was) <= was.deletedMs;
}

/** An object whose newest row is older than the last fill was deleted. A blob then has no row. */
export function afterFill(row: Row, fill: Fill | null): Row | null {
  const { entry } = row;
  if (fill === null || row.run >= fill.run) return row;
  if (entry.type === "deletion" || entry.type === "rule") return row;
  if (entry.type === "label" && fill.hasLabels !== true) return row;
  if (entry.type === "blob" || entry.type === "unreadable") return null;
  const version = entry.type === "tag" && { tagVersion: entry.tagVersion + 1 };
  const deletion = { type: "deletion", of: subjectOf(entry), deletedMs: fill.startedMs } as const;
  // A manifest's arrival shows that a purge in an earlier branch has ended.
  const history = entry.type === "manifest" ? { arrivedMs: entry.arrivedMs ?? 0 } : {};
  return { run: fill.run, entry: withHistory<DeletionEntry>({ ...deletion, ...version }, history) };
}

/**
 * Combines the rows of one object in several branches, the oldest first. A later branch may have inherited
 * its row from before the lost commits, so it counts only as far as the earlier ones have nothing newer.
 */
export function entryAcrossBranches(rows: readonly Row[], futureMs: number): JournalEntry | null {
  if (rows.length === 0) return null;
  const entry = rows.map((row) => row.entry).reduce((was, is) => entryAcross(was, is, futureMs));
  return entry.type === "unreadable" ? null : entry;
}

function entryAcross(was: StoredEntry, is: StoredEntry, futureMs: number): StoredEntry {
  if (is.type === "unreadable") return was;
  if (is.type === "rule") return was.type === "rule" && was.changedMs > is.changedMs ? was : is;
  if (is.type === "blob") return was.type === "blob" ? withLocations(is, was) : is;
  const deletion = deletionOf(was);
  if (is.type === "deletion") {
    if (deletion === null) return hides(is, was, futureMs) ? is : was;
    // Deleting an inherited manifest into the bin does not take back its purge.
    const isStillPurged = hasPurge(deletion) && madeMs(is) <= deletion.deletedMs;
    return isStillPurged || deletion.deletedMs > is.deletedMs
      ? withEarlierEndings(deletion, is)
      : withEarlierEndings(is, deletion);
  }
  if (deletion === null) return newerLive(was, is);
  const isNewerTag = is.type === "tag" && is.tagVersion > (deletion.tagVersion ?? Infinity);
  const isLost = !isNewerTag && isDeletedAfter(deletion.deletedMs, madeMs(is), futureMs);
  return isLost ? { ...is, lostDeletion: deletion } : is;
}

function hides(deletion: DeletionEntry, was: StoredEntry, futureMs: number): boolean {
  // A lost purge that is repeated removes the inherited tag, which a lost commit had moved away.
  const isMoved = was.type === "tag" && (deletion.purgedWith ?? was.digest) !== was.digest;
  if (isMoved && madeMs(deletion) <= madeMs(was)) return false;
  return isDeletedAfter(deletion.deletedMs, madeMs(was), futureMs);
}

function newerLive(was: StoredEntry, is: Exclude<LiveEntry, BlobEntry>): StoredEntry {
  if (!hasHistory(was)) return is;
  if (was.type === "tag" && is.type === "tag" && was.tagVersion > is.tagVersion) return was;
  if (was.type === "label" && is.type === "label" && was.updatedMs > is.updatedMs) return was;
  // The lost commits have deleted the project or repository, and used its name again.
  if ("createdMs" in was && "createdMs" in is && was.createdMs > is.createdMs) return was;
  const entry = was.type === "manifest" && is.type === "manifest" ? withLabels(is, was) : is;
  return withHistory(entry, was);
}

/** For each label, the branch that changed it last counts. If neither has changed it, it stays. */
function withLabels(is: ManifestEntry, was: ManifestEntry): ManifestEntry {
  const [before, after] = [was.labels, is.labels];
  if (before === undefined) return is;
  if (after === undefined) return { ...is, labels: before };
  const labels = [...new Set([...before, ...after])].filter((id) => {
    const [wasMs, isMs] = [labelChangedMs(was, id), labelChangedMs(is, id)];
    if (wasMs === 0 && isMs === 0) return true;
    return (isMs > wasMs ? after : before).includes(id);
  });
  return { ...is, labels: labels.sort((a, b) => a - b) };
}

export function labelChangedMs({ labelledMs, removedMs = 0 }: ManifestEntry, id: number): number {
  return Math.max(labelledMs?.[id] ?? 0, removedMs);
}

function withLocations(is: BlobEntry, was: BlobEntry): BlobEntry {
  const known = [was.location, ...(was.otherLocations ?? [])];
  const otherLocations = known.filter((location) => location !== is.location);
  return otherLocations.length === 0 ? is : { ...is, otherLocations };
}

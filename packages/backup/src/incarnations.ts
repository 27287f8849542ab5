// Decides whose backups a source may prune, when several copies of an installation share a destination.
//
// A restored registry is unrelated to the original, so a restore drill never deletes its backups. A moved
// registry cannot be told from a copy at first. It takes over the backups from before the move only once
// their writer has missed every schedule, which an original that still runs does not.
//
// A disk snapshot has its original's incarnation. Each of the two notices the other by a backup that its own
// store has not begun. A restored volume finds such backups too, but no further ones follow.

import type { ListedBackup } from "./catalog.ts";
import type { BackupInfo } from "./manifest.ts";
import type { Origin } from "./source.ts";

/** It is longer than the interval of a monthly schedule. */
const takeOverMs = 35 * 86_400_000;

const familyOf = ({ moved, incarnation }: Origin) => moved?.from ?? incarnation;

function relatives(backups: readonly ListedBackup[], origin: Origin): BackupInfo[] {
  return backups
    .filter((backup) => backup.status === "complete")
    .filter(
      (backup) =>
        backup.origin.incarnation === origin.incarnation ||
        familyOf(backup.origin) === familyOf(origin),
    );
}

/** Returns true if the store of `viewer` has certainly not begun the backup of its own incarnation. */
function isUnknownTo(viewer: Origin, { incarnation, lineage }: Origin): boolean {
  const [start] = lineage?.starts ?? [];
  if (incarnation !== viewer.incarnation || !start || !viewer.lineage) return false;
  const [id, timeMs] = start;
  const known = viewer.lineage.starts.find(([each]) => each === id);
  return timeMs > (known?.[1] ?? viewer.lineage.forgottenMs);
}

/** Returns the backups that count towards the `keep` of a new backup from `origin`, oldest first. */
export function counted(backups: readonly ListedBackup[], origin: Origin): BackupInfo[] {
  const family = relatives(backups, origin);
  const other = family.findLast((backup) => isUnknownTo(origin, backup.origin))?.origin;
  if (other !== undefined && origin.timeMs - other.timeMs < takeOverMs) {
    // The backups from before the two parted belong to both.
    return family.filter((it) => !isUnknownTo(origin, it.origin) && isUnknownTo(other, it.origin));
  }
  const lastOf = new Map(family.map((backup, at) => [backup.origin.incarnation, at]));
  const own = new Set([origin.incarnation]);
  for (const [incarnation, at] of lastOf) {
    const [last, next] = family.slice(at, at + 2).map((backup) => backup.origin);
    if (origin.moved === undefined || last === undefined || next === undefined) continue;
    if (last.timeMs > origin.moved.timeMs) continue;
    // The next backup is pruned in its turn, but the later ones keep the time of their move.
    const movedMs = next.moved?.timeMs ?? 0;
    const silentSinceMs = movedMs >= last.timeMs ? movedMs : next.timeMs;
    if (origin.timeMs - silentSinceMs >= takeOverMs) own.add(incarnation);
  }
  return family.filter((backup) => own.has(backup.origin.incarnation));
}

/** Returns a warning if another copy has made the backup before the newest one. */
export function describeOtherWriter(
  backups: readonly ListedBackup[],
  origin: Origin,
): string | null {
  const previous = relatives(backups, origin).at(-2);
  if (previous === undefined) return null;
  if (isUnknownTo(origin, previous.origin)) {
    return (
      `the metadata store has no record of backup ${previous.id}, so it was restored or is a disk ` +
      "snapshot; if two copies run, give each its own destination, or start the copy with --disconnected"
    );
  }
  if (previous.origin.incarnation === origin.incarnation) return null;
  if (previous.origin.timeMs <= (origin.moved?.timeMs ?? 0)) return null;
  return (
    `another copy of this installation made backup ${previous.id}, and a restore takes the newest ` +
    "backup of either; give each its own destination, or start the copy with --disconnected"
  );
}

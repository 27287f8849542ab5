// Finds backups that need a master key which the registry no longer has.

import { listBackups } from "./catalog.ts";
import type { Destination } from "./destinations/destination.ts";
import { some } from "./lost-blobs.ts";
import type { BackupInfo } from "./manifest.ts";

/** Returns null if the backup needs no master key, or one of `available`. */
export function describeMissingKey(
  { id, origin }: BackupInfo,
  available: readonly string[] = [],
): string | null {
  if (origin.masterKey === undefined || available.includes(origin.masterKey)) return null;
  return `backup ${id} needs the master key ${origin.masterKey}, which the master key file lacks`;
}

/** Compares the other backups with the keys that the source of the newest one has. */
export async function masterKeyWarnings(
  destination: Destination,
  newest: BackupInfo,
): Promise<string[]> {
  const { masterKeysInFile } = newest.origin;
  if (masterKeysInFile === undefined) return [];
  const locked = (await listBackups(destination))
    .filter((backup) => backup.status === "complete")
    .filter((backup) => describeMissingKey(backup, masterKeysInFile) !== null)
    .map(({ id, origin }) => `${id} needs ${origin.masterKey}`);
  if (locked.length === 0) return [];
  return [
    `the master key file lacks the keys of older backups (${some(locked)}); ` +
      "put them back, or remove those backups with `sampan backup delete`",
  ];
}

// Finds the backups in a destination.

import { errorMessage, IoError } from "@sampan/env";
import type { Destination } from "./destinations/destination.ts";
import { isBackupId, manifestPath, readOwner } from "./layout.ts";
import {
  type BackupInfo,
  describe,
  isUnreadable,
  readManifest,
  type StoredManifest,
} from "./manifest.ts";

export type ListedBackup =
  | ({ readonly status: "complete" } & BackupInfo)
  /** It is being written, or its writer or its deletion was interrupted. */
  | { readonly status: "incomplete"; readonly id: string }
  /** Its manifest is damaged, has a newer format, or may not be read. */
  | { readonly status: "unreadable"; readonly id: string; readonly problem: string };

/** Returns the oldest first. Reads only the manifests. */
export async function listBackups(destination: Destination): Promise<ListedBackup[]> {
  if ((await readOwner(destination)) === null) return [];
  const backups: ListedBackup[] = [];
  for (const { id } of await listFolders(destination)) {
    try {
      const stored = await readManifest(destination, id);
      if (stored === null) backups.push({ status: "incomplete", id });
      else backups.push({ status: "complete", ...describe(stored.manifest) });
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      backups.push({ status: "unreadable", id, problem: errorMessage(error) });
    }
  }
  return backups;
}

export interface BackupFolder {
  readonly id: string;
  readonly hasManifest: boolean;
}

/** Returns the oldest first. */
export async function listFolders(destination: Destination): Promise<BackupFolder[]> {
  const found = new Map<string, boolean>();
  // The parts of a large backup have millions of files.
  for await (const path of destination.list("backups/", 1)) {
    const id = path.split("/")[1] ?? "";
    if (isBackupId(id)) found.set(id, found.get(id) === true || path === manifestPath(id));
  }
  return [...found.keys()].sort().map((id) => ({ id, hasManifest: found.get(id) === true }));
}

/** Without an ID it reads the newest backup, and fails rather than falling back to an older one. */
export async function findBackup(
  destination: Destination,
  id: string | null,
): Promise<StoredManifest> {
  const folders = await listFolders(destination);
  const folder = folders.findLast((each) => (id === null ? each.hasManifest : each.id === id));
  if (folder === undefined) throw noSuchBackup(destination, id);
  return await requireManifest(destination, folder.id);
}

export async function requireManifest(
  destination: Destination,
  id: string,
): Promise<StoredManifest> {
  const stored = await readManifest(destination, id);
  if (stored !== null) return stored;
  const what = `backup ${id} in ${destination.name}`;
  throw new IoError("not-found", `${what} is incomplete: it has no manifest; use another backup`);
}

/** Throws unless the destination has a marker. Call it before writing a lock there. */
export async function requireBackups(destination: Destination): Promise<void> {
  if ((await readOwner(destination)) === null) throw noSuchBackup(destination, null);
}

export function noSuchBackup({ name }: Destination, id: string | null): IoError {
  const message =
    id === null
      ? `${name} has no complete backup; check the path`
      : `${name} has no backup ${JSON.stringify(id)}; list its backups to see their IDs`;
  return new IoError("not-found", message);
}

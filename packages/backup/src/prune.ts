// Deletes backups, and the blobs that no remaining backup lists.
//
// Manifests go first, so that no backup looks complete without its blobs. Chunks go last, so that an
// interrupted deletion leaves an incomplete backup, which makes the next backup finish the work.

import { type Env, errorMessage } from "@sampan/env";
import { blobsIn } from "./blobs.ts";
import {
  type ListedBackup,
  listBackups,
  listFolders,
  noSuchBackup,
  requireBackups,
  requireManifest,
} from "./catalog.ts";
import { readSeries } from "./chunks.ts";
import { type Destination, removeEach } from "./destinations/destination.ts";
import { createDigestFilter, type DigestFilter } from "./digest-filter.ts";
import { counted, describeOtherWriter } from "./incarnations.ts";
import { backupFolder, damagePath, digestOfPath, manifestPath } from "./layout.ts";
import { acquireLock, type Lock } from "./locks.ts";
import { pruneLogs } from "./log/prune.ts";
import { isUnreadable } from "./manifest.ts";
import { hasOtherPassphrase } from "./passphrase-change.ts";
import type { Origin } from "./source.ts";

/** The lock is confirmed before each batch. */
const removalsPerBatchMax = 64;

export interface DeleteResult {
  readonly deleted: readonly string[];
  readonly removedBlobs: number;
  /** Why blobs were not removed. */
  readonly warnings: readonly string[];
}

/** Deletes one backup, which may be incomplete or unreadable. */
export async function deleteBackup(
  env: Env,
  destination: Destination,
  id: string,
  signal: AbortSignal,
): Promise<DeleteResult> {
  await requireBackups(destination);
  const choose = async (backups: readonly ListedBackup[]): Promise<string[]> => {
    if (!backups.some((backup) => backup.id === id)) throw noSuchBackup(destination, id);
    return [id];
  };
  return await deleteChosen(env, destination, choose, signal);
}

export async function removeIncomplete(
  env: Env,
  destination: Destination,
  signal: AbortSignal,
): Promise<void> {
  await deleteChosen(env, destination, async () => [], signal);
}

interface Retention {
  readonly keep: number | null;
  readonly origin: Origin;
  /** The passphrase of the newest backup, or null if it is not encrypted. */
  readonly passphrase: string | null;
}

/**
 * Backups with another passphrase stay, and do not count towards `keep`. Either passphrase may be the
 * mistyped one, so the backups made with one never replace those made with the other.
 */
export async function pruneBackups(
  env: Env,
  destination: Destination,
  retention: Retention,
  signal: AbortSignal,
): Promise<DeleteResult> {
  const { passphrase } = retention;
  const kept: string[] = [];
  const warnings: string[] = [];
  const choose = async (backups: readonly ListedBackup[]): Promise<string[]> => {
    const otherWriter = describeOtherWriter(backups, retention.origin);
    if (otherWriter !== null) warnings.push(otherWriter);
    const candidates = expired(backups, retention);
    // Checking a passphrase is slow by design.
    if (passphrase === null || candidates.length === 0) return candidates;
    for (const { id } of counted(backups, retention.origin)) {
      signal.throwIfAborted();
      if (await hasOtherPassphrase(destination, id, passphrase)) kept.push(id);
    }
    return expired(backups, retention, kept);
  };
  const result = await deleteChosen(env, destination, choose, signal);
  if (kept.length > 0) {
    warnings.push(
      `kept the backups that have another passphrase (${kept.join(", ")}); delete them with ` +
        "`sampan backup delete` once you are sure of the current passphrase",
    );
  }
  return { ...result, warnings: [...result.warnings, ...warnings] };
}

/** A backup stays until a later one lacks no other blobs than it does, so damage never displaces it. */
function expired(
  backups: readonly ListedBackup[],
  { keep, origin }: Retention,
  kept: readonly string[] = [],
): string[] {
  if (keep === null) return [];
  const complete = counted(backups, origin).filter(({ id }) => !kept.includes(id));
  return complete.slice(0, -keep).flatMap(({ id, missingBlobs }, index) => {
    const missing = new Set(missingBlobs);
    const isReplaced = complete
      .slice(index + 1)
      .some((later) => later.missingBlobs.every((digest) => missing.has(digest)));
    return isReplaced ? [id] : [];
  });
}

async function deleteChosen(
  env: Env,
  destination: Destination,
  choose: (backups: readonly ListedBackup[]) => Promise<string[]>,
  signal: AbortSignal,
): Promise<DeleteResult> {
  const lock = await acquireLock(env, destination, { mode: "delete" }, signal);
  try {
    const deleted = await choose(await listBackups(destination));
    await lock.confirm();
    for (const id of deleted) await destination.remove(manifestPath(id));
    await destination.sync();
    await destination.removePartialWrites();

    const folders = await listFolders(destination);
    const referenced = createDigestFilter(env.random);
    const warnings: string[] = [];
    for (const { id } of folders.filter(({ hasManifest }) => hasManifest)) {
      signal.throwIfAborted();
      try {
        const { blobChunks } = (await requireManifest(destination, id)).manifest;
        const items = readSeries({ destination, id, kind: "blobs", keys: null }, blobChunks);
        for await (const { digest } of blobsIn(items)) referenced.add(digest);
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        const effect = `no blobs are removed until backup ${id} is readable or deleted`;
        warnings.push(`${effect}: ${errorMessage(error)}`);
      }
    }
    const removedBlobs =
      warnings.length === 0 ? await removeBlobs(destination, lock, referenced, signal) : 0;
    await lock.confirm();
    for (const { id, hasManifest } of folders) {
      if (!hasManifest) await removeFolder(destination, id);
    }
    await pruneLogs(destination, signal);
    return { deleted, removedBlobs, warnings };
  } finally {
    await lock.release();
  }
}

async function removeBlobs(
  destination: Destination,
  lock: Lock,
  referenced: DigestFilter,
  signal: AbortSignal,
): Promise<number> {
  let removed = 0;
  const batch: string[] = [];
  async function removeBatch(): Promise<void> {
    await lock.confirm();
    await removeEach(destination, batch.splice(0));
  }
  for await (const path of destination.list("blobs/")) {
    signal.throwIfAborted();
    const digest = digestOfPath(path);
    if (digest === null || referenced.mayContain(digest)) continue;
    removed += 1;
    if (batch.push(path) === removalsPerBatchMax) await removeBatch();
  }
  await removeBatch();
  for await (const path of destination.list("damaged/")) {
    const digest = path.slice("damaged/".length).replace("-", ":");
    if (path === damagePath(digest) && !referenced.mayContain(digest)) {
      await destination.remove(path);
    }
  }
  return removed;
}

export async function removeFolder(destination: Destination, id: string): Promise<void> {
  await removeEach(destination, destination.list(backupFolder(id)));
}

// Writes a backup: the items first, which frees the source's snapshot early, then the blobs that
// the destination lacks, and the manifest once all of that is durable.

import { assert, type Env, errorMessage, IoError } from "@sampan/env";
import { blobsIn } from "./blobs.ts";
import { listFolders } from "./catalog.ts";
import {
  chunkTargetBytes,
  createChunkWriter,
  type Grouping,
  readSeries,
  type Series,
} from "./chunks.ts";
import { copyBlobs, type Shortfall } from "./copy-blobs.ts";
import type { Destination } from "./destinations/destination.ts";
import { deriveKeys, encryptionScheme, saltBytes } from "./encryption.ts";
import { manifestPath, newBackupId, type Owner, readOwner, writeOwner } from "./layout.ts";
import { acquireLock, type Lock } from "./locks.ts";
import { describeDenied, ruleOutOutage } from "./lost-blobs.ts";
import { type BackupInfo, describe, encodeManifest, type Manifest } from "./manifest.ts";
import { describeMissingKey, masterKeyWarnings } from "./master-keys.ts";
import { passphraseWarnings } from "./passphrase-change.ts";
import { createMeter, type Meter, type OnProgress } from "./progress.ts";
import { pruneBackups, removeFolder } from "./prune.ts";
import type { BackupSession, BackupSource } from "./source.ts";

export interface CreateOptions {
  /** Encrypts the records and files, and signs the manifest. */
  readonly passphrase?: string | null | undefined;
  /** After a success, deletes all but this many backups. At least 1. By default all are kept. */
  readonly keep?: number | null | undefined;
  /** Finishes even if the source can supply none of its blobs, which is usually an outage. */
  readonly allowMissingBlobs?: boolean | undefined;
  readonly onProgress?: OnProgress | undefined;
  /** A smaller size for chunks than the default. */
  readonly chunkBytes?: number;
  /** Smaller limits than the default. */
  readonly grouping?: Grouping;
}

export interface CreateResult {
  readonly backup: BackupInfo;
  readonly copiedBlobs: number;
  readonly copiedBytes: number;
  /** The IDs of the backups that `keep` removed. */
  readonly deleted: readonly string[];
  /** A changed passphrase, or why old backups or blobs remain. The new backup is complete regardless. */
  readonly warnings: readonly string[];
  /** Why the new backup cannot be restored at present. No older one was then deleted. */
  readonly obstacle?: string;
}

/** Throws `IoError`, or the signal's reason. A later call skips the blobs that this one copied. */
export async function createBackup(
  env: Env,
  deps: { readonly source: BackupSource; readonly destination: Destination },
  options: CreateOptions,
  signal: AbortSignal,
): Promise<CreateResult> {
  const { source, destination } = deps;
  const { keep = null, passphrase = null } = options;
  assert(keep === null || keep >= 1, "at least one backup is kept");
  const meter = createMeter(options.onProgress);
  // Not even a lock may be written into a directory that has another purpose.
  await readOwner(destination);
  const onWait = (): void => meter.report("waiting");
  const lock = await acquireLock(env, destination, { mode: "create", onWait }, signal);
  let written: Written;
  let hadLeftovers: boolean;
  let changes: readonly string[];
  let wait: string | null = null;
  try {
    changes = await passphraseWarnings(destination, passphrase);
    const session = await source.open(signal);
    try {
      const folders = await listFolders(destination);
      const hasBackups = folders.some(({ hasManifest }) => hasManifest);
      await claim(destination, session.origin, hasBackups);
      const leftovers = folders.filter(({ hasManifest }) => !hasManifest);
      hadLeftovers = leftovers.length > 0;
      await lock.confirm();
      await destination.removePartialWrites();
      for (const { id } of leftovers) await removeFolder(destination, id);
      const latest = folders.at(-1)?.id ?? null;
      const id = newBackupId(session.origin.timeMs, latest, env.random.bytes(2));
      written = await write(env, { session, destination, lock, meter }, { ...options, id }, signal);
      if (keep !== null) wait = (await session.whyPruningWaits?.().catch(errorMessage)) ?? null;
    } finally {
      // The source's hold expires by itself, so this failure must not hide the outcome.
      await session.close().catch((error: unknown) => {
        env.log.warn("cannot close the source of a backup", { error: errorMessage(error) });
      });
    }
  } finally {
    await lock.release();
  }

  const { copiedBlobs, copiedBytes } = meter.counts;
  const { backup, denied } = written;
  const obstacle =
    describeDenied(backup.id, denied) ?? describeMissingKey(backup, backup.origin.masterKeysInFile);
  const deleted: string[] = [];
  const warnings = [...changes];
  const result = { backup, copiedBlobs, copiedBytes, deleted, warnings };
  if (obstacle !== null) return { ...result, obstacle };
  try {
    if (wait !== null) warnings.push(`no old backups were removed: ${wait}`);
    else if (keep !== null || hadLeftovers) {
      meter.report("pruning");
      const retention = { keep, origin: backup.origin, passphrase };
      const pruned = await pruneBackups(env, destination, retention, signal);
      deleted.push(...pruned.deleted);
      warnings.push(...pruned.warnings);
    }
    warnings.push(...(await masterKeyWarnings(destination, backup)));
  } catch (error) {
    if (!(error instanceof IoError) && !signal.aborted) throw error;
    warnings.push(
      `cannot ${keep === null ? "examine" : "remove"} old backups: ${errorMessage(error)}`,
    );
  }
  return result;
}

export async function claim(
  destination: Destination,
  origin: Owner,
  hasBackups: boolean,
): Promise<void> {
  const owner = await readOwner(destination);
  if (owner?.kind === origin.kind && owner.installation === origin.installation) return;
  if (owner !== null && hasBackups) {
    const found = `it holds the backups of another installation (${owner.installation})`;
    const remedy = "choose another directory or prefix";
    throw new IoError("refused", `cannot back up to ${destination.name}: ${found}; ${remedy}`);
  }
  await writeOwner(destination, origin);
}

interface Written extends Pick<Shortfall, "denied"> {
  readonly backup: BackupInfo;
}

interface WriteDeps {
  readonly session: BackupSession;
  readonly destination: Destination;
  readonly lock: Lock;
  readonly meter: Meter;
}

async function write(
  env: Env,
  { session, destination, lock, meter }: WriteDeps,
  options: CreateOptions & { readonly id: string },
  signal: AbortSignal,
): Promise<Written> {
  const { id, grouping, passphrase = null } = options;
  const { counts } = meter;
  const salt = Buffer.from(env.random.bytes(saltBytes));
  const keys = passphrase === null ? null : await deriveKeys(passphrase, salt);
  const chunkBytes = Math.min(options.chunkBytes ?? chunkTargetBytes, chunkTargetBytes);
  // The list of blobs stays readable, so that pruning needs no passphrase.
  const blobSeries: Series = { destination, id, kind: "blobs", keys: null };
  const blobWriter = createChunkWriter(blobSeries, chunkBytes, grouping);
  const recordSeries: Series = { destination, id, kind: "records", keys };
  const recordWriter = createChunkWriter(recordSeries, chunkBytes, grouping);
  let files = 0;
  meter.report("records");
  for await (const batch of session.packedItems?.() ?? session.items()) {
    signal.throwIfAborted();
    if ("chunks" in batch) {
      await recordWriter.addCompressed(batch.chunks.map(({ compressed }) => compressed));
      for (const { records } of batch.chunks) counts.records += records;
      meter.report("records");
      continue;
    }
    await recordWriter.add(batch.filter(({ type }) => type !== "blob"));
    await blobWriter.add(batch.filter(({ type }) => type === "blob"));
    for (const item of batch) {
      if (item.type === "record") counts.records += 1;
      if (item.type === "file") files += 1;
      if (item.type === "blob") {
        counts.blobs += 1;
        counts.blobBytes += item.bytes;
      }
    }
    meter.report("records");
  }
  const recordChunks = await recordWriter.finish();
  const blobChunks = await blobWriter.finish();

  meter.report("blobs");
  const blobs = () => blobsIn(readSeries(blobSeries, blobChunks));
  const { lost, denied } = await copyBlobs({ session, destination, meter }, blobs(), signal);
  if (lost.size > 0 && options.allowMissingBlobs !== true)
    await ruleOutOutage(session, blobs(), lost);

  const manifest: Manifest = {
    id,
    origin: session.origin,
    records: counts.records,
    files,
    blobs: counts.blobs,
    blobBytes: counts.blobBytes,
    missingBlobs: [...lost.keys()].sort(),
    encryption: keys && { scheme: encryptionScheme, salt: salt.toString("hex"), check: keys.check },
    recordChunks,
    blobChunks,
  };
  await lock.confirm();
  await destination.write(manifestPath(id), encodeManifest(manifest, keys));
  await destination.sync();
  try {
    await lock.confirm();
  } catch (error) {
    // The process that took the lock over may have removed chunks or blobs.
    await destination.remove(manifestPath(id));
    throw error;
  }
  return { backup: describe(manifest), denied };
}

// Opens a backup for a restore. Everything that it returns has been checked against its hash.

import { type Env, errorMessage, IoError } from "@sampan/env";
import { blobsIn, readStoredBlob } from "./blobs.ts";
import { findBackup, requireBackups } from "./catalog.ts";
import { locateChunks, readChunk, readCompressed, readSeries, type Series } from "./chunks.ts";
import type { Destination } from "./destinations/destination.ts";
import { blobPath } from "./layout.ts";
import { acquireLock, type Lock } from "./locks.ts";
import { type BackupInfo, describe } from "./manifest.ts";
import type { BackupSession, BlobItem, Item } from "./source.ts";

export interface OpenOptions {
  /** By default the newest backup that has a manifest. */
  readonly id?: string | null | undefined;
  readonly passphrase?: string | null | undefined;
}

/** Each call reads the chunk from the destination. */
export interface StoredChunk {
  compressed(): Promise<Buffer>;
  items(): AsyncIterable<readonly Item[]>;
}

/**
 * `items` yields the records and files, then the blobs, and may be called again. A damaged blob
 * throws `corrupt` before its last bytes. Those in `backup.missingBlobs` are listed too.
 */
export interface BackupReader extends BackupSession {
  readonly backup: BackupInfo;
  /** Lists the chunks of records and files. A reader that changes `items` must not have it. */
  readonly chunks?: (() => AsyncIterable<StoredChunk>) | undefined;
  /** Yields only the blobs, without reading the records. */
  blobs(): AsyncIterable<BlobItem>;
  /** Returns true if the blob is stored with the right size. It does not read the content. */
  hasBlob(blob: BlobItem): Promise<boolean>;
}

/** The backup cannot be deleted until the reader is closed. */
export async function openBackup(
  env: Env,
  destination: Destination,
  { id: wanted = null, passphrase = null }: OpenOptions,
  signal: AbortSignal,
): Promise<BackupReader> {
  const lock = await lockForReading(env, destination, signal);
  try {
    const { manifest, unlock } = await findBackup(destination, wanted);
    const { id } = manifest;
    const what = `backup ${id} in ${destination.name}`;
    if (passphrase === null && manifest.encryption !== null) {
      const remedy = "give its passphrase with --backup-passphrase-file";
      throw new IoError("passphrase", `${what} is encrypted; ${remedy}`);
    }
    const keys = passphrase === null ? null : await unlock(passphrase);
    const blobItems = () =>
      readSeries({ destination, id, kind: "blobs", keys: null }, manifest.blobChunks);
    const records: Series = { destination, id, kind: "records", keys };
    const missing = new Set(manifest.missingBlobs);
    return {
      origin: manifest.origin,
      backup: describe(manifest),
      async *items() {
        yield* readSeries(records, manifest.recordChunks);
        yield* blobItems();
      },
      async *chunks() {
        for await (const chunk of locateChunks(records, manifest.recordChunks)) {
          yield {
            compressed: () => readCompressed(records, chunk),
            items: () => readChunk(records, chunk),
          };
        }
      },
      blobs: () => blobsIn(blobItems()),
      hasBlob: async ({ digest, bytes }) =>
        !missing.has(digest) && (await destination.size(blobPath(digest))) === bytes,
      async readBlob(blob) {
        if (!missing.has(blob.digest)) return await readStoredBlob(destination, blob);
        throw new IoError("not-found", `${what} was made without blob ${blob.digest}`);
      },
      close: async () => await lock?.release(),
    };
  } catch (error) {
    await lock?.release();
    throw error;
  }
}

/** Returns null if the destination cannot be written, as with a read-only mount or key. */
export async function lockForReading(
  env: Env,
  destination: Destination,
  signal: AbortSignal,
): Promise<Lock | null> {
  await requireBackups(destination);
  try {
    return await acquireLock(env, destination, { mode: "read" }, signal);
  } catch (error) {
    if (!(error instanceof IoError) || error.code === "locked") throw error;
    env.log.warn("reading a backup without a lock, so nothing prevents its deletion", {
      error: errorMessage(error),
    });
    return null;
  }
}

// Reads the whole of a backup and reports everything that is missing or damaged.

import { type Env, IoError } from "@sampan/env";
import { isAccessDenied } from "@sampan/oci/objects";
import {
  afterBatches,
  blobsIn,
  forEachBlob,
  isContentOf,
  markDamaged,
  readStoredBlob,
} from "./blobs.ts";
import { findBackup } from "./catalog.ts";
import { locateChunks, readChunk, readStored, type Series } from "./chunks.ts";
import type { Destination } from "./destinations/destination.ts";
import { blobPath } from "./layout.ts";
import { type BackupInfo, describe } from "./manifest.ts";
import { createMeter, type OnProgress } from "./progress.ts";
import { lockForReading, type OpenOptions } from "./reader.ts";
import type { BlobItem, Item } from "./source.ts";

const problemsMax = 10_000;

export interface VerifyOptions extends OpenOptions {
  /** Receives the records and files, unless they stay encrypted. */
  readonly onItems?: ((items: readonly Item[]) => void) | undefined;
  readonly onProgress?: OnProgress | undefined;
}

export interface VerifyResult {
  /** The blobs in its `missingBlobs` do not count as problems. */
  readonly backup: BackupInfo;
  /** The first 10,000. */
  readonly problems: readonly string[];
  readonly problemCount: number;
  /** True if the passphrase verified the manifest's signature and decrypted the records. */
  readonly authenticated: boolean;
}

/**
 * Marks damaged blobs, so that the next backup replaces them. Throws `IoError` if the manifest
 * cannot be read, the passphrase is wrong or the destination is unreachable.
 */
export async function verifyBackup(
  env: Env,
  destination: Destination,
  { id: wanted = null, passphrase = null, onProgress, onItems }: VerifyOptions,
  signal: AbortSignal,
): Promise<VerifyResult> {
  const problems: string[] = [];
  let problemCount = 0;
  function note(error: unknown): void {
    if (!(error instanceof IoError) || error.code === "unavailable") throw error;
    problemCount += 1;
    if (problems.length < problemsMax) problems.push(error.message);
  }

  const lock = await lockForReading(env, destination, signal);
  try {
    const { manifest, unlock } = await findBackup(destination, wanted);
    const { id } = manifest;
    const keys = passphrase === null ? null : await unlock(passphrase);
    const { counts, report } = createMeter(onProgress);
    counts.blobs = manifest.blobs;
    counts.blobBytes = manifest.blobBytes;

    const records: Series = { destination, id, kind: "records", keys };
    for await (const chunk of locateChunks(records, manifest.recordChunks, note)) {
      signal.throwIfAborted();
      try {
        if (manifest.encryption !== null && keys === null) {
          await readStored(records, chunk);
        } else {
          for await (const batch of readChunk(records, chunk)) {
            onItems?.(batch);
            counts.records += batch.filter(({ type }) => type === "record").length;
          }
        }
      } catch (error) {
        note(error);
      }
      report("records");
    }

    const missing = new Set(manifest.missingBlobs);
    const verifyBlob = async (blob: BlobItem, stopped: AbortSignal): Promise<void> => {
      let remaining = blob.bytes;
      try {
        const content = missing.has(blob.digest) ? [] : await readStoredBlob(destination, blob);
        for await (const piece of content) {
          stopped.throwIfAborted();
          remaining -= piece.byteLength;
          counts.doneBytes += piece.byteLength;
          report("blobs");
        }
      } catch (error) {
        stopped.throwIfAborted();
        note(error);
        // A file on a bad sector has the right size, so a backup would skip it too. A denied file needs
        // no mark, because a backup tests that itself.
        if (error instanceof IoError && error.code === "io" && !isAccessDenied(error)) {
          await markDamaged(destination, blob.digest);
        }
      }
      counts.doneBlobs += 1;
      counts.doneBytes += remaining;
      report("blobs");
    };
    async function* listedBlobs(): AsyncGenerator<BlobItem> {
      const series: Series = { destination, id, kind: "blobs", keys: null };
      for await (const chunk of locateChunks(series, manifest.blobChunks, note)) {
        try {
          yield* blobsIn(readChunk(series, chunk));
        } catch (error) {
          note(error);
        }
      }
    }
    const batches = await destination.batches?.();
    /** Returns the blobs that are not intact. */
    async function verifyBatch(batch: readonly BlobItem[]): Promise<BlobItem[]> {
      signal.throwIfAborted();
      const files = batch.map(({ digest, bytes }) => ({ path: blobPath(digest), bytes }));
      const contents = await batches?.read?.(files);
      const rest: BlobItem[] = [];
      for (const [index, blob] of batch.entries()) {
        if (isContentOf(blob, contents?.[index])) {
          counts.doneBlobs += 1;
          counts.doneBytes += blob.bytes;
        } else rest.push(blob);
      }
      report("blobs");
      return rest;
    }
    await forEachBlob(afterBatches(listedBlobs(), verifyBatch), verifyBlob, signal);
    problems.sort();
    return { backup: describe(manifest), problems, problemCount, authenticated: keys !== null };
  } finally {
    await lock?.release();
  }
}

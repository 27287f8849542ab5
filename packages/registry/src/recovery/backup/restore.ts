// Writes the records and blobs of a backup into a store that `beginRestore` has marked. Records are
// copied unchanged, so blobs go to their original locations. A resumed restore writes all records
// again and skips the blobs that the marker counts. With `keepsBlobs` it copies only those that the
// blob store lacks.

import type { BackupSession, BlobItem, Item, RecordItem } from "@sampan/backup/source";
import { assert, type Env, errorCode, errorMessage, IoError } from "@sampan/env";
import { forEachConcurrently } from "@sampan/env/async";
import { type Store, transactionBytesMax, transactionKeysMax } from "@sampan/kv/txn";
import { createDigester, type Digest, digestAlgorithm } from "@sampan/oci/model";
import {
  type BlobStore,
  checkBlobLocation,
  currentTimestamp,
  formatRecord,
  streamBlobBody,
} from "../../base/index.ts";
import { isBackedUp } from "./backed-up.store.ts";
import { putRestoredRecords, type RestoreMarker, saveRestoreProgress } from "./restore.store.ts";

/** A fraction of the limits, so that a page also commits in time on a slow store. */
const pageKeysMax = transactionKeysMax / 5;
const pageBytesMax = transactionBytesMax / 4;
const blobsAtOnce = 8;
/** Progress is saved after this many blobs or bytes, which bounds the work that a crash repeats. */
const groupBlobsMax = 128;
const groupBytesMax = 1024 * 1024 * 1024;
/** The longest wait for the store's time to pass the time of the backup. */
const clockWaitMsMax = 60_000;
const clockPollMs = 250;
const skippedBlobsMax = 10_000;

export interface RestoreCounts {
  readonly records: number;
  readonly blobs: number;
  readonly blobBytes: number;
}

export interface RestoreDeps {
  readonly store: Store;
  readonly blobs: BlobStore;
  /** `readBlob` must throw before its end if the content does not match the digest. */
  readonly backup: Pick<BackupSession, "items" | "readBlob">;
  /** The digests of blobs that the source had lost, which the backup lists but does not hold. */
  readonly missingBlobs: ReadonlySet<string>;
  /** Skips the blobs that are missing from the backup or damaged there. */
  readonly allowMissingBlobs: boolean;
  readonly wasResumed?: boolean;
  readonly onProgress: (done: RestoreCounts) => void;
}

export function isFormatRecord(item: Item): item is RecordItem {
  return item.type === "record" && Buffer.compare(item.key, formatRecord.key(null)) === 0;
}

/**
 * Waits until the store's timestamps are later than the backup's. Keys contain timestamps, so an
 * earlier one could reorder events or overwrite a restored record. Returns 0, or the milliseconds by
 * which the store is behind if that is too long to wait.
 */
export async function waitForTimestamp(
  env: Env,
  store: Store,
  { timestamp, signal }: { readonly timestamp: bigint; readonly signal: AbortSignal },
): Promise<number> {
  const deadlineMs = env.clock.monotonic() + clockWaitMsMax;
  // The first timestamp of an idle store may be old.
  for (let isFirst = true; ; isFirst = false) {
    const startTs = await currentTimestamp(store);
    if (startTs > timestamp) return 0;
    const behindMs = Number((timestamp - startTs) >> 18n) + 1;
    if (!isFirst && env.clock.monotonic() + behindMs > deadlineMs) return behindMs;
    await env.clock.sleep(clockPollMs, signal);
  }
}

/**
 * Copies all blobs and all records but the format record. Returns the blobs that
 * `allowMissingBlobs` skipped. Throws `IoError` or the signal's reason.
 */
export async function copyBackup(
  deps: RestoreDeps,
  marker: RestoreMarker,
  signal: AbortSignal,
): Promise<BlobItem[]> {
  const done = { records: 0, blobs: 0, blobBytes: 0 };
  const skipped: BlobItem[] = [];
  function skip(blob: BlobItem, error: unknown): void {
    if (errorCode(error) !== "blob-lost" || !deps.allowMissingBlobs) throw error;
    if (skipped.push(blob) <= skippedBlobsMax) return;
    const problem = `more than ${skippedBlobsMax} blobs are missing or damaged, such as ${blob.digest}`;
    throw new IoError("missing-blobs", `${problem}; check that the backup was copied completely`);
  }
  const records = new Batch<RecordItem>(pageKeysMax, pageBytesMax, async (page) => {
    await putRestoredRecords(deps.store, marker, page);
    done.records += page.length;
    deps.onProgress({ ...done });
  });
  const blobs = new Batch<BlobItem>(groupBlobsMax, groupBytesMax, async (group) => {
    const first = done.blobs;
    await forEachConcurrently(group, blobsAtOnce, async (blob, index) => {
      const check = checkFor(first + index, marker, deps);
      await copyBlob(deps, { blob, check }, signal).catch((error) => skip(blob, error));
      done.blobs += 1;
      done.blobBytes += blob.bytes;
      deps.onProgress({ ...done });
    });
    if (done.blobs <= marker.blobsDone) return;
    await saveRestoreProgress(deps.store, { ...marker, blobsDone: done.blobs });
  });
  for await (const items of deps.backup.items()) {
    for (const item of items) {
      signal.throwIfAborted();
      if (item.type === "blob" && !deps.missingBlobs.has(item.digest)) {
        await blobs.add(item, item.bytes);
      }
      if (item.type !== "record" || !isBackedUp(item)) continue;
      const bytes = item.key.byteLength + item.value.byteLength;
      if (!isFormatRecord(item)) await records.add(item, bytes);
    }
  }
  await records.flush();
  await blobs.flush();
  return skipped;
}

/** Gives a missing or damaged blob the code `blob-lost`, which no failure of the target has. */
async function* readBlob(
  backup: RestoreDeps["backup"],
  blob: BlobItem,
): AsyncGenerator<Uint8Array> {
  try {
    yield* await backup.readBlob(blob);
  } catch (error) {
    if (errorCode(error) !== "not-found" && errorCode(error) !== "corrupt") throw error;
    const remedy = "to restore everything else, add --allow-missing-blobs";
    throw new IoError("blob-lost", `${errorMessage(error)}; ${remedy}`, error);
  }
}

/** What must match for a stored blob to stay. Null replaces it in any case. */
type Check = "size" | "digest" | null;

/** After a power failure, a blob of the interrupted group may have the right size and the wrong content. */
function checkFor(index: number, marker: RestoreMarker, { wasResumed }: RestoreDeps): Check {
  if (index < marker.blobsDone) return "size";
  if (!marker.keepsBlobs) return null;
  return wasResumed && index < marker.blobsDone + groupBlobsMax ? "digest" : "size";
}

async function hasDigest(
  blobs: BlobStore,
  { digest, location, bytes }: BlobItem,
): Promise<boolean> {
  const digester = createDigester(digestAlgorithm(digest as Digest));
  const body = blobs.body(checkBlobLocation(location), { start: 0, end: bytes });
  for await (const chunk of streamBlobBody(body)) digester.update(chunk);
  return digester.finish() === digest;
}

async function copyBlob(
  { backup, blobs }: RestoreDeps,
  { blob, check }: { readonly blob: BlobItem; readonly check: Check },
  signal: AbortSignal,
): Promise<void> {
  assert(blobs.createAt !== undefined, "a restore needs a blob store with createAt");
  signal.throwIfAborted();
  const location = checkBlobLocation(blob.location);
  const stored = await blobs.stat(location);
  const mayStay = check !== null && stored?.bytes === blob.bytes;
  if (mayStay && (check === "size" || (await hasDigest(blobs, blob)))) return;
  if (stored !== null) await blobs.delete(location);
  const upload = await blobs.createAt(location);
  try {
    for await (const chunk of readBlob(backup, blob)) {
      signal.throwIfAborted();
      await upload.append(chunk);
    }
    if (upload.bytes !== blob.bytes) {
      throw new IoError("corrupt", `${blob.digest} has ${upload.bytes} bytes, not ${blob.bytes}`);
    }
    await upload.commit();
  } catch (error) {
    // The first failure is the one to report. A resumed restore deletes what remains.
    await upload.close().catch(() => undefined);
    await blobs.delete(location).catch(() => undefined);
    throw error;
  }
}

/** Collects items up to a count and a size. An item above the size is written alone. */
class Batch<T> {
  readonly #countMax: number;
  readonly #bytesMax: number;
  readonly #write: (items: readonly T[]) => Promise<void>;
  #items: T[] = [];
  #bytes = 0;

  constructor(countMax: number, bytesMax: number, write: (items: readonly T[]) => Promise<void>) {
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
    this.#write = write;
  }

  async add(item: T, bytes: number): Promise<void> {
    const isFull = this.#items.length === this.#countMax || this.#bytes + bytes > this.#bytesMax;
    if (isFull) await this.flush();
    this.#items.push(item);
    this.#bytes += bytes;
  }

  async flush(): Promise<void> {
    const items = this.#items;
    this.#items = [];
    this.#bytes = 0;
    if (items.length > 0) await this.#write(items);
  }
}

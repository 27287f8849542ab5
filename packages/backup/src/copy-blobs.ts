// Copies the blobs that a destination lacks or cannot read, or that a verification found damaged there.

import { errorCode, errorMessage, IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { isAccessDenied } from "@sampan/oci/objects";
import { afterBatches, checkBlob, forEachBlob, isContentOf } from "./blobs.ts";
import {
  batchesOf,
  type Destination,
  type ReadableSize,
  readableSizeOf,
} from "./destinations/destination.ts";
import { blobPath, damagePath } from "./layout.ts";
import { missingBlobsMax } from "./manifest.ts";
import type { Meter } from "./progress.ts";
import type { BackupSession, BlobItem } from "./source.ts";

/** At most four large blobs are copied at once, or more small ones. */
const blobWeightMax = 8 * 1024 * 1024;
const weightInFlightMax = 4 * blobWeightMax;
/** Later backups repair the rest. */
const repairsMax = 100_000;

export interface CopyDeps {
  readonly session: BackupSession;
  readonly destination: Destination;
  readonly meter: Meter;
}

export interface Shortfall {
  /** The digests that the source has lost, each with the cause. */
  readonly lost: ReadonlyMap<string, string>;
  /** The digests that the destination has but refuses to read, and that a new copy did not replace. */
  readonly denied: ReadonlySet<string>;
}

/** Makes the copies durable. */
export async function copyBlobs(
  { session, destination, meter }: CopyDeps,
  blobs: AsyncGenerator<BlobItem>,
  signal: AbortSignal,
): Promise<Shortfall> {
  const { counts } = meter;
  const damaged = new Set<string>();
  for await (const path of destination.list("damaged/")) {
    if (damaged.add(path).size === repairsMax) break;
  }
  const repaired: string[] = [];
  const lost = new Map<string, string>();
  const denied = new Set<string>();
  let lastCopied: string | null = null;
  const turns = new Semaphore(Number.POSITIVE_INFINITY, { perKeyMax: 1 });
  const batches = await batchesOf(destination);
  const weights = new Semaphore(weightInFlightMax);

  async function* read(blob: BlobItem, stopped: AbortSignal): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    try {
      stopped.throwIfAborted();
      const fail = (problem: string) => Promise.reject(new IoError("corrupt", `it ${problem}`));
      for await (const piece of checkBlob(blob, await session.readBlob(blob), fail)) {
        stopped.throwIfAborted();
        bytes += piece.byteLength;
        counts.doneBytes += piece.byteLength;
        meter.report("blobs");
        yield piece;
      }
    } catch (error) {
      stopped.throwIfAborted();
      const code = errorCode(error) ?? "io";
      if (code === "not-found")
        throw new IoError("blob-lost", "it is missing or unreadable", error);
      if (code === "corrupt") throw new IoError("blob-lost", errorMessage(error), error);
      const message = `cannot read blob ${blob.digest} from the source: ${errorMessage(error)}`;
      throw new IoError(code, message, error);
    } finally {
      counts.doneBytes -= bytes;
    }
  }

  const isStored = ({ digest, bytes }: BlobItem, size: ReadableSize | undefined): boolean =>
    size === bytes && !damaged.has(damagePath(digest));

  async function copy(blob: BlobItem & { verify?: true }, stopped: AbortSignal): Promise<void> {
    const { digest, bytes } = blob;
    const path = blobPath(digest);
    const size = await readableSizeOf(destination, path);
    if (isStored(blob, size)) return;
    try {
      await weights.run(Math.min(bytes, blobWeightMax), () =>
        destination.write(path, { bytes, stream: read(blob, stopped) }),
      );
    } catch (error) {
      // Azure does not let a write replace a blob in its archive tier.
      if (size === "denied" && isAccessDenied(error)) return noteDenied(digest);
      if (errorCode(error) !== "blob-lost") throw error;
      const isAltered = error instanceof IoError && errorCode(error.cause) === "corrupt";
      if (isAltered && !blob.verify) return copy({ ...blob, verify: true }, stopped);
      // A restore never uses a blob that is listed as lost, but this copy may become readable again.
      if (size === "denied") return noteDenied(digest);
      if (lost.set(digest, errorMessage(error)).size <= missingBlobsMax) return;
      const problem = `the source has lost more than ${missingBlobsMax} blobs, such as ${digest}`;
      throw new IoError("missing-blobs", `${problem}; check that its blob storage is available`);
    }
    countCopied(blob);
    if (size === "denied" && (await readableSizeOf(destination, path)) === "denied")
      noteDenied(digest);
  }

  function noteDenied(digest: string): void {
    if (denied.add(digest).size <= missingBlobsMax) return;
    const problem = `${destination.name} refuses to read over ${missingBlobsMax} blobs, such as ${digest}`;
    throw new IoError("refused", `${problem}; check their permissions, key and storage class`);
  }

  function countCopied({ digest, bytes }: BlobItem): void {
    // Another location of the same content may have failed earlier.
    lost.delete(digest);
    denied.delete(digest);
    if (damaged.delete(damagePath(digest))) repaired.push(damagePath(digest));
    lastCopied = digest;
    counts.copiedBlobs += 1;
    counts.copiedBytes += bytes;
  }

  async function copyInTurn(blob: BlobItem, stopped: AbortSignal): Promise<void> {
    await turns.run(1, () => copy(blob, stopped), { key: blob.digest });
    countDone([blob]);
  }

  function countDone(done: readonly BlobItem[]): void {
    counts.doneBlobs += done.length;
    for (const { bytes } of done) counts.doneBytes += bytes;
    meter.report("blobs");
  }

  /** Returns the blobs that the source did not supply intact, and those whose copy is unreadable. */
  async function copyTogether(batch: readonly BlobItem[]): Promise<BlobItem[]> {
    const sizes = await batches.sizes(batch.map(({ digest }) => blobPath(digest)));
    const rest = new Set(batch.filter((blob, index) => !isStored(blob, sizes[index])));
    const wanted = batch.filter((blob, index) => rest.has(blob) && sizes[index] !== "denied");
    signal.throwIfAborted();
    const contents = wanted.length === 0 ? [] : await session.readSmallBlobs?.(wanted);
    const files = wanted.flatMap((blob, index) => {
      const content = contents?.[index];
      if (!isContentOf(blob, content)) return [];
      rest.delete(blob);
      return [{ blob, path: blobPath(blob.digest), content }];
    });
    if (files.length > 0) await batches.write(files);
    for (const { blob } of files) countCopied(blob);
    countDone(batch.filter((blob) => !rest.has(blob)));
    return [...rest];
  }

  /** Also returns the blobs whose content is being copied from another location. */
  async function copyBatch(batch: readonly BlobItem[]): Promise<BlobItem[]> {
    signal.throwIfAborted();
    const own: BlobItem[] = [];
    const busy: BlobItem[] = [];
    for (const blob of batch) {
      const isFree = turns.hasRoom(1, blob.digest);
      if (isFree) void turns.acquire(1, { key: blob.digest });
      (isFree ? own : busy).push(blob);
    }
    try {
      return [...(await copyTogether(own)), ...busy];
    } finally {
      for (const { digest } of own) turns.release(1, digest);
    }
  }

  const singles = session.readSmallBlobs === undefined ? blobs : afterBatches(blobs, copyBatch);
  await forEachBlob(singles, copyInTurn, signal);
  // A policy that allows writing blobs but not reading them shows in any new copy.
  if (lastCopied !== null && (await destination.readableSize?.(blobPath(lastCopied))) === "denied")
    noteDenied(lastCopied);
  await destination.sync();
  for (const path of repaired) await destination.remove(path);
  return { lost, denied };
}

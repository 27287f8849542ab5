// Checks the content of blobs, reads them from a destination, and works on many at once.

import { assert, IoError, withAnySignal } from "@sampan/env";
import {
  computeDigest,
  createDigester,
  type Digest,
  digestAlgorithm,
  parseDigest,
} from "@sampan/oci/model";
import type { Destination } from "./destinations/destination.ts";
import { blobPath, damagePath } from "./layout.ts";
import type { BlobItem, Item } from "./source.ts";

const blobsInFlightMax = 16;
/** The limits of a batch. The first two are also those of a registry's route. */
const smallBytesMax = 64 * 1024;
const batchBlobsMax = 128;
const batchBytesMax = 1024 * 1024;
const batchesInFlightMax = 4;

/**
 * Passes the content on, but keeps back its last piece until the digest has matched, so that no
 * consumer ever has the whole of a damaged blob. Calls `fail` with the mismatch.
 */
export async function* checkBlob(
  blob: BlobItem,
  content: AsyncIterable<Uint8Array>,
  fail: (problem: string) => Promise<never>,
): AsyncGenerator<Uint8Array> {
  const digest = parseDigest(blob.digest);
  assert(digest.ok, "a decoded item has a valid digest");
  const digester = createDigester(digestAlgorithm(digest.value));
  let bytes = 0;
  let last: Uint8Array | null = null;
  for await (const piece of content) {
    if (piece.byteLength === 0) continue;
    bytes += piece.byteLength;
    if (bytes > blob.bytes) await fail(`has more than its ${blob.bytes} bytes`);
    digester.update(piece);
    if (bytes < blob.bytes) yield piece;
    else last = piece;
  }
  if (bytes < blob.bytes) await fail(`has ${bytes} bytes instead of ${blob.bytes}`);
  if (digester.finish() !== blob.digest) await fail("does not match its digest");
  if (last !== null) yield last;
}

export function isContentOf(
  blob: BlobItem,
  content: Uint8Array | null | undefined,
): content is Uint8Array {
  if (content?.byteLength !== blob.bytes) return false;
  return computeDigest(content, digestAlgorithm(blob.digest as Digest)) === blob.digest;
}

/** Throws `not-found`, or `corrupt` while the result is read. */
export async function readStoredBlob(
  destination: Destination,
  blob: BlobItem,
): Promise<AsyncIterable<Uint8Array>> {
  const what = `blob ${blob.digest} in ${destination.name}`;
  const remedy = "the next backup copies it again if the source still has it";
  const content = await destination.read(blobPath(blob.digest));
  if (content === null) throw new IoError("not-found", `${what} is missing; ${remedy}`);
  return checkBlob(blob, content, async (problem) => {
    const isMarked = await markDamaged(destination, blob.digest);
    const manual = `remove ${blobPath(blob.digest)}, so that ${remedy}`;
    throw new IoError("corrupt", `${what} ${problem}; ${isMarked ? remedy : manual}`);
  });
}

/** Returns false if the destination cannot be written. */
export async function markDamaged(destination: Destination, digest: string): Promise<boolean> {
  try {
    await destination.write(damagePath(digest), new Uint8Array());
    return true;
  } catch (error) {
    if (error instanceof IoError) return false;
    throw error;
  }
}

export async function* blobsIn(batches: AsyncIterable<readonly Item[]>): AsyncGenerator<BlobItem> {
  for await (const batch of batches) {
    for (const item of batch) if (item.type === "blob") yield item;
  }
}

/**
 * Gives the small blobs to `work` in batches, a few at once. Yields the large blobs, and those that
 * `work` returns because they need a closer look. It ends only when no call of `work` is running.
 */
export async function* afterBatches(
  blobs: AsyncIterable<BlobItem>,
  work: (batch: readonly BlobItem[]) => Promise<readonly BlobItem[]>,
): AsyncGenerator<BlobItem> {
  const running: Promise<readonly BlobItem[]>[] = [];
  let batch: BlobItem[] = [];
  let bytes = 0;
  function start(): void {
    const rest = work(batch);
    // A failure is thrown when the batch's turn comes.
    rest.catch(() => undefined);
    running.push(rest);
    batch = [];
    bytes = 0;
  }
  try {
    for await (const blob of blobs) {
      if (blob.bytes > smallBytesMax) {
        yield blob;
        continue;
      }
      bytes += blob.bytes;
      if (batch.push(blob) === batchBlobsMax || bytes >= batchBytesMax) start();
      if (running.length === batchesInFlightMax) yield* (await running.shift()) ?? [];
    }
    if (batch.length > 0) start();
    for (const rest of running) yield* await rest;
  } finally {
    await Promise.allSettled(running);
  }
}

/** After the first failure it aborts the other calls, waits for them, and throws that failure. */
export async function forEachBlob(
  blobs: AsyncGenerator<BlobItem>,
  work: (blob: BlobItem, signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const failure = new AbortController();
  await withAnySignal([signal, failure.signal], async (stopped) => {
    async function runWorker(): Promise<void> {
      try {
        for await (const blob of blobs) {
          stopped.throwIfAborted();
          await work(blob, stopped);
        }
      } catch (error) {
        failure.abort(error);
      }
    }
    await Promise.all(Array.from({ length: blobsInFlightMax }, runWorker));
    stopped.throwIfAborted();
  });
}

// The cache of hot blobs in front of S3 (ADR 0041).
//
// It is not a `BlobStore`. Only pulls through /v2/ use it, after they were authorized and have found the
// blob's record, so it decides nothing. Uploads, repairs, `store check`, backups, scans and replication
// read the blob store itself. The cache keeps only bytes that have their digest, which is also the key.

import { type Env, errorCode } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import type { ByteRange, Digest } from "@sampan/oci/model";
import type { BlobBody, BlobLocation, BlobStore } from "../blobs.ts";
import { streamBlobBody } from "../body-stream.ts";
import {
  blockBytes,
  digestMismatch,
  type ReadBlock,
  type StoredBlob,
  verifiedBlocks,
} from "./blocks.ts";
import { type CacheDisk, createCacheDisk } from "./disk.ts";
import { DiskTier, type DiskTierOptions } from "./disk-tier.ts";
import { MemoryTier } from "./memory-tier.ts";
import type { CacheMetrics } from "./metrics.ts";

/** The largest blob in memory, if there is no disk cache. Its first byte waits for its last. */
const inMemoryBytesMax = 4 * 1024 * 1024;
/** How long an object that was seen in the bucket counts as stored, for a client that may push. */
export const seenForPushMs = 10_000;
/** The same for other clients. It is finite because some clients check with a pull token before a push. */
export const seenForPullMs = 10 * 60_000;
const locationsMax = 10_000;

export interface BlobCacheOptions {
  /** 0 keeps no blob in memory. */
  readonly memoryBytes: number;
  readonly disk: (DiskTierOptions & { readonly directory: string }) | null;
}

export interface BlobCacheDeps {
  readonly blobs: Pick<BlobStore, "body">;
  readonly metrics: CacheMetrics;
  /** Called before the reads of a blob with the wrong digest fail. It must not reject. */
  readonly onMismatch?: (digest: Digest) => Promise<void>;
  /** Opens the cache's directory. By default it is on the filesystem. */
  readonly openDisk?: (directory: string) => CacheDisk;
}

export interface StoredCheck {
  /** Asks the blob store. */
  isStored(): Promise<boolean>;
  mayPush(): Promise<boolean>;
}

export interface BlobCache {
  /** Like `BlobStore.body`. The signed URL of the blob store is passed on. */
  body(blob: StoredBlob, range: ByteRange): BlobBody;
  /** Runs the check, unless the object was seen recently. An absence is never remembered. */
  isStored(location: BlobLocation, check: StoredCheck): Promise<boolean>;
  /** Finds what an earlier run left on disk. It never rejects. */
  load(): Promise<void>;
  close(): void;
}

export function createBlobCache(
  env: Env,
  deps: BlobCacheDeps,
  options: BlobCacheOptions,
): BlobCache {
  const { blobs, metrics, openDisk = createCacheDisk } = deps;
  const { clock } = env;
  const seenMs = new BoundedCache<BlobLocation, number>({ max: locationsMax });
  const checks = new SingleFlight<BlobLocation, boolean>();
  /** The error of the last fetch, if it found the wrong digest. Its clients must not fall back to S3. */
  const mismatches = new BoundedCache<BlobLocation, unknown>({ max: locationsMax });
  const memory =
    options.memoryBytes > 0 ? new MemoryTier({ fetch, metrics }, options.memoryBytes) : null;
  const disk =
    options.disk &&
    new DiskTier(env, { disk: openDisk(options.disk.directory), fetch, metrics }, options.disk);
  const smallBytesMax = Math.min(
    options.memoryBytes / 4,
    disk === null ? inMemoryBytesMax : blockBytes,
  );

  async function* fetch(blob: StoredBlob): AsyncGenerator<Uint8Array> {
    const { digest, location } = blob;
    const startMs = clock.monotonic();
    mismatches.delete(location);
    try {
      yield* verifiedBlocks(blobs, blob);
      seenMs.set(location, startMs);
    } catch (error) {
      seenMs.delete(location);
      if (errorCode(error) === digestMismatch) {
        mismatches.set(location, error);
        metrics.errors.add(1, { cause: "digest" });
        env.log.error("a blob in S3 does not match its digest; run sampan store check", { digest });
        await deps.onMismatch?.(digest);
      }
      throw error;
    }
  }

  function refuseMismatch(location: BlobLocation): void {
    if (mismatches.has(location)) throw mismatches.get(location);
  }

  async function open(
    blob: StoredBlob,
    range: ByteRange,
  ): Promise<AsyncIterable<Uint8Array> | null> {
    const tier = blob.bytes <= smallBytesMax ? memory : disk;
    const read = tier?.open(blob, range) ?? null;
    if (read === null) {
      metrics.reads.add(1, { result: "bypass" });
      return null;
    }
    // The first part is read before the headers are sent, so that a missing object gets an error status.
    const first = await readPart(read, range);
    if (first === null) refuseMismatch(blob.location);
    return first && stream(blob, range, { read, first });
  }

  async function* stream(
    { location }: StoredBlob,
    { start, end }: ByteRange,
    from: { readonly read: ReadBlock; readonly first: Uint8Array },
  ): AsyncGenerator<Uint8Array> {
    let at = start;
    let part: Uint8Array | null = from.first;
    while (part !== null) {
      yield part;
      at += part.length;
      if (at === end) return;
      part = await readPart(from.read, { start: at, end });
    }
    refuseMismatch(location);
    yield* streamBlobBody(blobs.body(location, { start: at, end }));
  }

  return {
    body(blob, range) {
      const direct = blobs.body(blob.location, range);
      if (direct.type !== "stream" || range.start === range.end) return direct;
      const bytes = direct.signedUrl === undefined ? memory?.single(blob) : null;
      if (bytes) return { type: "bytes", bytes: bytes.subarray(range.start, range.end) };
      const openDirect = () =>
        direct.open().catch((error: unknown) => {
          seenMs.delete(blob.location);
          throw error;
        });
      const reopen = async (part: ByteRange) => {
        refuseMismatch(blob.location);
        const rest = { start: range.start + part.start, end: range.start + part.end };
        // The memory tier would fetch a whole evicted blob again for each range.
        const cached = blob.bytes > smallBytesMax ? await open(blob, rest) : null;
        return cached ?? streamBlobBody(blobs.body(blob.location, rest));
      };
      return {
        ...direct,
        reopen,
        open: async () => (await open(blob, range)) ?? (await openDirect()),
      };
    },
    async isStored(location, check) {
      const nowMs = clock.monotonic();
      const ageMs = nowMs - (seenMs.get(location) ?? Number.NEGATIVE_INFINITY);
      if (ageMs < seenForPushMs || (ageMs < seenForPullMs && !(await check.mayPush()))) return true;
      return await checks.run(location, async () => {
        const isStored = await check.isStored();
        if (isStored) seenMs.set(location, nowMs);
        else seenMs.delete(location);
        return isStored;
      });
    },
    load: async () => await disk?.load(),
    close: () => disk?.close(),
  };
}

/** Returns the start of the range, up to the end of its block, or null if it must come from S3. */
async function readPart(read: ReadBlock, { start, end }: ByteRange): Promise<Uint8Array | null> {
  const index = Math.floor(start / blockBytes);
  const offset = index * blockBytes;
  return (await read(index))?.subarray(start - offset, end - offset) ?? null;
}

// Downloads blobs from an upstream registry into a repository. Concurrent misses share one download,
// which continues if its clients disconnect. If the local storage fails, each client reads the blob
// from the upstream instead.

import { type Env, err, ok } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { memoryBudget } from "@sampan/env/memory";
import type { ByteRange, Digest } from "@sampan/oci/model";
import { streamBlobBody, streamMemoryBytes, withSnapshot } from "../../base/index.ts";
import { findBlob } from "../../content/index.ts";
import { createBlobTransfers, newState, type Wanted } from "./blob-transfers.ts";
import type { Spool } from "./spool.ts";
import type { CacheDeps, CachedRepository, Fetched } from "./upstream.ts";

export interface BlobReader {
  /** The size of the whole blob. */
  readonly bytes: number;
  read(range: ByteRange, chunkBytes?: () => number): AsyncIterable<Uint8Array>;
}

export interface Download {
  /** Resolves when the bytes begin to arrive, or with null if the repository has the blob now. */
  readonly started: Promise<Fetched<BlobReader | null>>;
  readonly stored: Promise<Fetched<null>>;
  /**
   * Waits for the download, and returns where ranges of the verified blob can be read: in the repository,
   * through the `BlobReader` if it could not be stored, or nowhere if the local storage has failed.
   */
  verifiedCopy(): Promise<Fetched<"stored" | "spooled" | "none">>;
  /** The monotonic time at which bytes last arrived, or -Infinity. */
  progressMs(): number;
}

export interface BlobDownloads {
  /** Joins or starts the download. `size` is the size in the manifest, if it is known. */
  fetch(repository: CachedRepository, digest: Digest, size?: number): Download;
  /** Returns true if the upstream failed the last download of the blob. */
  hasFailed(repository: CachedRepository, digest: Digest): boolean;
}

/** The limit of running and queued downloads. Further misses get a 429. */
const downloadsMax = 512;
/** A finished download stays readable for this long, for requests that have just joined it. */
export const lingerMs = 5_000;
/**
 * A blob that could not be stored stays this much longer if ranges of it were requested, because each
 * further range would cost another download. Only `keptMax` blobs do so at a time.
 */
const keptMs = 5 * 60_000;
const keptMax = 16;
/** Beyond this many remembered failures the oldest is forgotten. */
const failuresMax = 10_000;

function keyOf({ project, name }: CachedRepository, digest: Digest): string {
  return `${project.id} ${name}@${digest}`;
}

export function createBlobDownloads(env: Env, deps: CacheDeps): BlobDownloads {
  const { tasks } = deps;
  const transfers = createBlobTransfers(env, deps);
  const downloads = new Map<string, Download>();
  const failures = new BoundedCache<string, true>({ max: failuresMax });
  let keptCount = 0;

  function start(key: string, wanted: Wanted): Download {
    const { repository, digest } = wanted;
    const state = newState();
    let spool: Spool | null = null;
    let hasRangeReaders = false;
    const { promise: started, resolve: announce } =
      Promise.withResolvers<Fetched<BlobReader | null>>();
    async function* read(
      { start, end }: ByteRange,
      chunkBytes?: () => number,
    ): AsyncGenerator<Uint8Array> {
      // A response that has waited for memory can start after the spool is gone.
      if (spool?.isClosed === true && (await stored).ok) {
        const blob = await withSnapshot(deps.store, (reader) =>
          findBlob(reader, repository.name, digest),
        );
        const body = blob && deps.blobs.body(blob.location, { start, end });
        if (body !== null) return yield* charged(streamBlobBody(body, memoryBudget(env)));
      }
      let position = start;
      try {
        for await (const chunk of spool?.read({ start, end }, chunkBytes) ?? []) {
          position += chunk.length;
          yield chunk;
        }
      } catch (error) {
        const result = await stored;
        if (result.ok || result.error.code !== "unstored") throw error;
      }
      if (position < end)
        yield* charged(
          transfers.passThrough({ ...wanted, size: state.bytes }, { start: position, end }),
        );
    }
    const onStart = (opened: Spool): void => {
      spool = opened;
      // An empty blob has no last byte to withhold, so it is served only once it is verified.
      if (opened.bytes > 0) announce(ok({ bytes: opened.bytes, read }));
    };
    const transferred = tasks.run(null, (signal) =>
      transfers.store({ ...wanted, signal, state, onStart }),
    );
    const stored = transferred.then((result) => {
      const isSpoolOnly = !result.ok && state.isVerified;
      const isServed = isSpoolOnly || (!result.ok && result.error.code === "unstored");
      if (!result.ok && "cause" in result.error) {
        const fields = { repository: repository.name, digest, error: result.error.message };
        env.log.warn("cannot cache a blob of the upstream registry", fields);
      }
      if (result.ok || isServed) failures.delete(key);
      else failures.set(key, true);
      if (!isSpoolOnly) downloads.delete(key);
      announce(isServed ? ok({ bytes: state.bytes, read }) : result);
      spool?.finish(state.isVerified ? "verified" : "failed");
      const forget = () => isSpoolOnly && downloads.delete(key);
      if (spool !== null) void linger(spool, forget, () => isSpoolOnly && hasRangeReaders);
      return result;
    });
    const verifiedCopy: Download["verifiedCopy"] = async () => {
      hasRangeReaders = true;
      const result = await stored;
      if (result.ok) return ok("stored");
      if (state.isVerified) return ok("spooled");
      return result.error.code === "unstored" ? ok("none") : result;
    };
    return { started, stored, verifiedCopy, progressMs: () => state.progressMs };
  }

  /** A response has taken only the memory for reading a spool, but these sources read ahead. */
  async function* charged(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const grant = memoryBudget(env).charge("download", streamMemoryBytes);
    try {
      yield* source;
    } finally {
      grant.release();
    }
  }

  async function linger(spool: Spool, forget: () => void, isWanted: () => boolean): Promise<void> {
    let isReleased = false;
    const release = async (): Promise<Fetched<null>> => {
      isReleased = true;
      forget();
      await spool.release();
      return ok(null);
    };
    await tasks.run(null, async (signal) => {
      await sleepUnlessAborted(env.clock, lingerMs, signal);
      if (isWanted() && keptCount < keptMax) {
        keptCount++;
        await sleepUnlessAborted(env.clock, keptMs, signal);
        keptCount--;
      }
      return await release();
    });
    // No task starts during a shutdown.
    if (!isReleased) await release().catch(() => {});
  }

  return {
    hasFailed: (repository, digest) => failures.has(keyOf(repository, digest)),
    fetch(repository, digest, size) {
      const key = keyOf(repository, digest);
      const running = downloads.get(key);
      if (running !== undefined) return running;
      if (downloads.size >= downloadsMax) {
        const message = "too many downloads from upstream registries are in progress";
        const busy = Promise.resolve(err({ code: "busy", message } as const));
        const progressMs = (): number => Number.NEGATIVE_INFINITY;
        return { started: busy, stored: busy, verifiedCopy: () => busy, progressMs };
      }
      const begun = start(key, { repository, digest, size });
      downloads.set(key, begun);
      return begun;
    },
  };
}

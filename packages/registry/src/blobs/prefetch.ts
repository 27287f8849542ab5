// Reads committed blobs into the page cache in the background. A large push bypasses the cache
// (file-upload.ts), so its first pull would otherwise wait for the disk. A prefetch is only a hint:
// whatever is skipped or fails here is read by the pull itself.

import { type Env, errorMessage } from "@sampan/env";

/** Blobs that wait or are being read. Further ones are skipped. */
export const prefetchesMax = 64;
const readBytes = 1024 * 1024;

/** The subset of `FileHandle` that a prefetch uses. */
export interface PrefetchedFile {
  read(into: Buffer, offset: number, length: number, position: number): Promise<unknown>;
  stat(): Promise<{ readonly nlink: number }>;
  close(): Promise<void>;
}

export interface PrefetchOptions {
  /** The limit on the bytes that wait or are being read. The end of a blob beyond it is skipped. */
  readonly bytesMax: number;
  /** Ends all prefetching, so that it does not delay a shutdown. */
  readonly signal: AbortSignal;
}

/** Queues the bytes [start, end) of a file. Resolves when they are read or skipped; never rejects. */
export type Prefetch = (path: string, start: number, end: number) => Promise<void>;

export function createPrefetch(
  env: Env,
  deps: { readonly open: (path: string) => Promise<PrefetchedFile> },
  { bytesMax, signal }: PrefetchOptions,
): Prefetch {
  // One read at a time leaves most of the disk and the thread pool to requests.
  let last = Promise.resolve();
  let queued = 0;
  let queuedBytes = 0;

  async function read(path: string, start: number, end: number): Promise<void> {
    if (signal.aborted) return;
    const file = await deps.open(path);
    try {
      const buffer = Buffer.allocUnsafe(readBytes);
      for (let at = start; at < end && !signal.aborted; at += readBytes) {
        // A push of a blob that is already stored deletes its copy just after the commit.
        if ((await file.stat()).nlink === 0) return;
        await file.read(buffer, 0, Math.min(readBytes, end - at), at);
      }
    } finally {
      await file.close();
    }
  }

  return (path, start, end) => {
    const bytes = Math.min(end - start, bytesMax - queuedBytes);
    if (bytes <= 0 || queued >= prefetchesMax) return Promise.resolve();
    queued += 1;
    queuedBytes += bytes;
    last = last
      .then(() => read(path, start, start + bytes))
      .catch((error: unknown) => {
        env.log.debug("cannot prefetch a blob", { path, error: errorMessage(error) });
      })
      .finally(() => {
        queued -= 1;
        queuedBytes -= bytes;
      });
    return last;
  };
}

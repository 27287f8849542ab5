// The directory of the disk cache, and a guard that keeps a slow or hung disk from holding up pulls.

import { mkdir, open, readdir, rm, stat, statfs } from "node:fs/promises";
import { join } from "node:path";
import { type Clock, IoError } from "@sampan/env";
import { Semaphore, unlessAborted } from "@sampan/env/async";
import type { BlobSpace } from "../blobs.ts";

/** No file stays open between calls, and nothing is synced. */
export interface CacheDisk {
  /** Creates the directory if it is missing, as does `space`. */
  list(): Promise<string[]>;
  space(): Promise<BlobSpace>;
  stat(name: string): Promise<{ readonly size: number; readonly mtimeMs: number }>;
  /** Returns fewer bytes if the file ends early. */
  read(name: string, position: number, bytes: number): Promise<Buffer>;
  /** Only a write at position 0 creates the file, so that a late write cannot bring back a removed one. */
  write(name: string, position: number, parts: Uint8Array[]): Promise<void>;
  remove(name: string): Promise<void>;
}

export function createCacheDisk(directory: string): CacheDisk {
  const create = () => mkdir(directory, { recursive: true, mode: 0o700 });
  return {
    async list() {
      await create();
      return await readdir(directory);
    },
    async space() {
      await create();
      const { blocks, bavail, bsize } = await statfs(directory);
      return { totalBytes: blocks * bsize, freeBytes: bavail * bsize };
    },
    stat: (name) => stat(join(directory, name)),
    async read(name, position, bytes) {
      const file = await open(join(directory, name));
      try {
        const { buffer, bytesRead } = await file.read(
          Buffer.allocUnsafe(bytes),
          0,
          bytes,
          position,
        );
        return buffer.subarray(0, bytesRead);
      } finally {
        await file.close();
      }
    },
    async write(name, position, parts) {
      const file = await open(join(directory, name), position === 0 ? "wx" : "r+", 0o600);
      try {
        const { bytesWritten } = await file.writev(parts, position);
        if (bytesWritten < parts.reduce((sum, part) => sum + part.length, 0)) {
          throw new IoError("disk-full", "no space is left on the disk");
        }
      } finally {
        await file.close();
      }
    },
    remove: (name) => rm(join(directory, name), { force: true }),
  };
}

/** A hung disk then holds only this many threads of the pool, which name lookups and logins need too. */
const operationsMax = 4;
/** Includes the wait for a turn, so the readers that an overloaded disk cannot serve go to S3. */
export const diskDeadlineMs = 2_000;
/** The `IoError` code of an operation that missed the deadline. */
export const diskSlow = "disk-slow";

export class DiskGuard {
  readonly #clock: Clock;
  readonly #turns = new Semaphore(operationsMax);
  /** The operations that have missed the deadline and are still running. */
  #overdue = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** While this is true, every operation fails at once. */
  get isHung(): boolean {
    return this.#overdue > 0;
  }

  async run<T>(operation: () => Promise<T>): Promise<T> {
    if (this.isHung) throw slow();
    const late = new AbortController();
    const { signal } = late;
    const timer = this.#clock.timer(diskDeadlineMs, () => late.abort(slow()));
    const counted = async (): Promise<T> => {
      signal.throwIfAborted();
      signal.addEventListener("abort", () => this.#overdue++);
      try {
        return await operation();
      } finally {
        timer.cancel();
        if (signal.aborted) this.#overdue--;
      }
    };
    return await unlessAborted(this.#turns.run(1, counted, { signal }), signal);
  }
}

function slow(): IoError {
  return new IoError(diskSlow, `the disk has not responded within ${diskDeadlineMs} ms`);
}

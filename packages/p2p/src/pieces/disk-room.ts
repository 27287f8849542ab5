// How much the cache may hold if it is to leave a reserve of bytes and inodes free on its disk.

import { type Clock, errorMessage, type Log } from "@sampan/env";
import type { Backend, Disk } from "./backend.ts";
import type { CacheUsage } from "./piece-store.ts";

/** The free space to leave is the smaller of a share of the disk and a size. */
export interface DiskReserve {
  readonly share: number;
  readonly bytes: number;
}

export const noReserve: DiskReserve = { share: 0, bytes: 0 };

/** Inodes are reserved in the same proportion as bytes, up to this. The kubelet evicts at 5%. */
const inodeShareMax = 0.07;
/** A blob has a data file and a journal. */
const inodesPerBlob = 2;
/** After this long without an answer from the file system, the last reading stands. */
const measureMs = 1_000;

/** A smaller cache cannot keep an ordinary layer. */
const usefulBytesMin = 64 * 1024 * 1024;

/** A cache at its configured size is not full, because it evicts old content to take more. */
export function isCacheFull({ bytesMax, disk }: CacheUsage): boolean {
  return disk !== null && bytesMax < usefulBytesMin;
}

export interface Room {
  /** What the cache could hold if it filled the disk. */
  readonly fullBytes: number;
  /** What it may hold beside the reserve. */
  readonly bytesMax: number;
  readonly freeBytes: number;
  readonly reserveBytes: number;
  readonly lacksInodes: boolean;
}

export interface DiskRoomDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly backend: Pick<Backend, "disk">;
  /** The bytes that the cache has on the disk now. */
  readonly writtenBytes: () => number;
  /** The sizes of the cached blobs, least recently used first. */
  readonly sizes: () => readonly number[];
}

/** The room does not change as the cache grows or shrinks, so an old reading remains usable. */
export class DiskRoom {
  current: Room = {
    fullBytes: Infinity,
    bytesMax: Infinity,
    freeBytes: Infinity,
    reserveBytes: 0,
    lacksInodes: false,
  };
  readonly #deps: DiskRoomDeps;
  readonly #reserve: DiskReserve;
  /** There is one call at a time, because one that hangs occupies a thread of the pool. */
  #measuring: Promise<void> | null = null;
  #isFailing = false;

  constructor(deps: DiskRoomDeps, reserve: DiskReserve) {
    this.#deps = deps;
    this.#reserve = reserve;
  }

  /** Updates `current`. It never rejects, and waits only once for a call that hangs. */
  measure(): Promise<void> {
    this.#measuring ??= new Promise((resolve) => {
      const timer = this.#deps.clock.timer(measureMs, () => {
        this.#failed(`no answer within ${measureMs} ms`);
        resolve();
      });
      void this.#read().then(() => {
        timer.cancel();
        this.#measuring = null;
        resolve();
      });
    });
    return this.#measuring;
  }

  async #read(): Promise<void> {
    const { backend, writtenBytes } = this.#deps;
    const before = writtenBytes();
    try {
      const disk = await backend.disk();
      // The reading may or may not include what was written or deleted meanwhile.
      if (disk !== null) this.current = this.#roomOn(disk, Math.min(before, writtenBytes()));
      this.#isFailing = false;
    } catch (error) {
      this.#failed(errorMessage(error));
    }
  }

  #roomOn({ bytes, freeBytes, inodes, freeInodes }: Disk, writtenBytes: number): Room {
    const reserveBytes = Math.floor(Math.min(this.#reserve.share * bytes, this.#reserve.bytes));
    const fullBytes = freeBytes + writtenBytes;
    let bytesMax = Math.max(fullBytes - reserveBytes, 0);
    const reserveInodes = inodes * Math.min(reserveBytes / bytes, inodeShareMax);
    const blobsOver = Math.ceil((reserveInodes + inodesPerBlob - freeInodes) / inodesPerBlob);
    const lacksInodes = inodes > 0 && blobsOver > 0;
    if (lacksInodes) {
      const kept = this.#deps.sizes().slice(blobsOver);
      const keptBytes = kept.reduce((sum, size) => sum + size, 0);
      bytesMax = Math.min(bytesMax, keptBytes);
    }
    return { fullBytes, bytesMax, freeBytes, reserveBytes, lacksInodes };
  }

  #failed(reason: string): void {
    if (!this.#isFailing)
      this.#deps.log.warn("cannot read the cache's free disk space", { reason });
    this.#isFailing = true;
  }
}

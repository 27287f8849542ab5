// Keeps the recycle bin from filling the disk. Below the reserve, entries are evicted in the background.
// Below the floor, uploads wait for that, so that neither they nor the embedded store run out of space.

import { type Env, errorMessage } from "@sampan/env";
import type { BlobSpace, BlobStore, BlobUpload } from "../../../blobs/blobs.ts";
import { overriding } from "../../../blobs/overriding.ts";
import { isStoreFailure } from "../../../meta/outcome.ts";
import { createEviction, type SpaceDeps } from "./eviction.ts";

const MiB = 1024 * 1024;
const reserveOf = ({ totalBytes }: BlobSpace) => Math.min(totalBytes / 10, 2048 * MiB);
const floorOf = (space: BlobSpace) => Math.min(reserveOf(space) / 2, 512 * MiB);
/** Other programs use the disk too, so a measurement is valid only for this long. */
const measuredMsMax = 100;
/** An upload of unknown length asks for this share of what it has written, so it rarely waits. */
const aheadShare = 0.25;

export interface DiskGuard {
  /** The blob store whose uploads wait for space. */
  readonly blobs: BlobStore;
  /** Evicts if the free space is below the reserve. Returns false if the store has no limit. */
  keepReserve(): Promise<boolean>;
}

export function createDiskGuard(env: Env, deps: SpaceDeps, closed: AbortSignal): DiskGuard {
  const { blobs } = deps;
  const evict = createEviction(env, deps, closed);
  let evicting: Promise<boolean> | null = null;
  /** What uploads may write before the disk is measured again. */
  let budget = { bytes: 0, untilMs: 0 };
  /** Bytes of appends that were admitted, but may not be on the disk yet. */
  let writingBytes = 0;

  function evictOnce(targetBytes: number): Promise<boolean> {
    evicting ??= evict(targetBytes).finally(() => {
      evicting = null;
    });
    return evicting;
  }

  /** Also returns if the bin has nothing more to free. The write then takes what space is left. */
  async function awaitRoom(bytes: number, aheadBytes: number): Promise<void> {
    for (let fruitless = 0; ; ) {
      const space = await blobs.space();
      if (space === null) {
        budget = { bytes: Number.POSITIVE_INFINITY, untilMs: Number.POSITIVE_INFINITY };
        return;
      }
      const neededBytes = bytes + writingBytes;
      const spareBytes = space.freeBytes - floorOf(space) - neededBytes;
      // The first eviction may have been running already, with a lower target.
      if (spareBytes >= 0 || fruitless === 2) {
        const leftBytes = spareBytes >= 0 ? spareBytes : space.freeBytes;
        budget = { bytes: bytes + leftBytes / 2, untilMs: env.clock.monotonic() + measuredMsMax };
        return;
      }
      if (!(await evictOnce(reserveOf(space) + neededBytes + aheadBytes))) fruitless += 1;
    }
  }

  async function append(upload: BlobUpload, chunk: Uint8Array): Promise<void> {
    const bytes = chunk.byteLength;
    if (bytes > budget.bytes || env.clock.monotonic() >= budget.untilMs) {
      await awaitRoom(bytes, upload.bytes * aheadShare).catch((error: unknown) => {
        if (!isStoreFailure(error)) throw error;
        env.log.warn("cannot check the disk space for an upload", { error: errorMessage(error) });
      });
    }
    budget.bytes -= bytes;
    writingBytes += bytes;
    try {
      await upload.append(chunk);
    } finally {
      writingBytes -= bytes;
    }
  }

  const guard = (upload: BlobUpload) =>
    overriding(upload, { append: (chunk) => append(upload, chunk) });

  return {
    blobs: overriding(blobs, {
      create: async () => guard(await blobs.create()),
      async open(location) {
        const upload = await blobs.open(location);
        return upload && guard(upload);
      },
    }),
    async keepReserve() {
      const space = await blobs.space();
      if (space !== null && space.freeBytes < reserveOf(space)) await evictOnce(reserveOf(space));
      return space !== null;
    },
  };
}

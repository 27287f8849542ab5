// Keeps the disk from filling up. Below the reserve, eviction runs in the background. Below the floor,
// uploads wait for it. No upload may take the margin, which the embedded store needs to record deletions.

import { type Env, errorMessage, IoError } from "@sampan/env";
import {
  type BlobSpace,
  type BlobStore,
  type BlobUpload,
  isStoreFailure,
  overriding,
} from "../../../base/index.ts";
import { createEviction, type SpaceDeps, type SpaceGoal } from "./eviction.ts";

const MiB = 1024 * 1024;
const reserveOf = ({ totalBytes }: BlobSpace) => Math.min(totalBytes / 10, 2048 * MiB);
const floorOf = (space: BlobSpace) => Math.min(reserveOf(space) / 2, 512 * MiB);
const marginOf = (space: BlobSpace) => Math.min(floorOf(space) / 8, 32 * MiB);
/** After an eviction that found nothing, the next waits this many times as long as it took. */
const restTimes = 20;
const restMsMax = 60_000;
/** Other programs use the disk too, so a measurement is valid only for this long. */
const measuredMsMax = 100;
/** An upload of unknown length asks for this share of what it has written, so it rarely waits. */
const aheadShare = 0.25;

export interface Refusal {
  readonly atMs: number;
  /** The upload had at least this size. */
  readonly bytes: number;
}

export interface DiskGuard {
  /** The blob store whose uploads wait for space. */
  readonly blobs: BlobStore;
  /** Evicts if the free space is below the reserve. Returns false if the store has no limit. */
  keepReserve(): Promise<boolean>;
  /** Returns the last refused upload, until there is room for it or one as large is stored. */
  lastRefusal(): Promise<Refusal | null>;
}

export function createDiskGuard(env: Env, deps: SpaceDeps, closed: AbortSignal): DiskGuard {
  const { blobs } = deps;
  const { clock } = env;
  const eviction = createEviction(env, deps, closed);
  let restUntilMs = 0;
  let evicting: Promise<boolean> | null = null;
  /** What uploads may write before the disk is measured again. */
  let budget = { bytes: 0, untilMs: 0 };
  /** Bytes of appends that were admitted, but may not be on the disk yet. */
  let writingBytes = 0;
  let refusal: Refusal | null = null;

  function evictOnce(goal: SpaceGoal): Promise<boolean> {
    evicting ??= evict(goal).finally(() => {
      evicting = null;
    });
    return evicting;
  }

  async function evict(goal: SpaceGoal): Promise<boolean> {
    const startMs = clock.monotonic();
    if (await eviction.evict(goal)) return true;
    const endMs = clock.monotonic();
    restUntilMs = endMs + Math.min((endMs - startMs) * restTimes, restMsMax);
    return false;
  }

  const isInBudget = (bytes: number) => bytes <= budget.bytes && clock.monotonic() < budget.untilMs;

  /** A stated length evicts nothing, because the client may never send the bytes. */
  async function mayFit(bytes: number, isRest: boolean): Promise<boolean> {
    const space = await blobs.space();
    if (space === null) return true;
    const neededBytes = marginOf(space) + bytes;
    if (neededBytes <= space.freeBytes) return true;
    // The reserve is restored with or without this upload.
    const mayPurge = isRest || neededBytes <= reserveOf(space);
    return neededBytes <= space.totalBytes && eviction.mayReach(neededBytes, mayPurge);
  }

  /** Returns false if `bytes` do not fit. `laterBytes` is the rest of the upload, if that is known. */
  async function awaitRoom(
    bytes: number,
    aheadBytes: number,
    laterBytes: number | null,
  ): Promise<boolean> {
    for (let fruitless = 0; ;) {
      const space = await blobs.space();
      if (space === null) {
        budget = { bytes: Number.POSITIVE_INFINITY, untilMs: Number.POSITIVE_INFINITY };
        return true;
      }
      const pendingBytes = bytes + writingBytes;
      const spareBytes = space.freeBytes - floorOf(space) - pendingBytes;
      const lastBytes = space.freeBytes - marginOf(space) - pendingBytes;
      // The first eviction may have been running already, with another goal.
      const isExhausted = fruitless === 2;
      if (spareBytes >= 0 || (lastBytes >= 0 && (isExhausted || clock.monotonic() < restUntilMs))) {
        const leftBytes = spareBytes >= 0 ? spareBytes : lastBytes;
        budget = { bytes: bytes + leftBytes / 2, untilMs: clock.monotonic() + measuredMsMax };
        return true;
      }
      if (isExhausted) return false;
      const reserveBytes = reserveOf(space);
      const targetBytes =
        reserveBytes + pendingBytes + Math.min(aheadBytes, laterBytes ?? aheadBytes);
      const neededBytes = laterBytes === null ? 0 : marginOf(space) + pendingBytes + laterBytes;
      if (!(await evictOnce({ targetBytes, reserveBytes, neededBytes }))) fruitless += 1;
    }
  }

  /** Aims for the floor, so that the retry need not wait, and failing that for the margin. */
  async function makeRoom(sentBytes: number, storedBytes: number): Promise<void> {
    refusal = { atMs: clock.now(), bytes: sentBytes };
    for (const spareOf of [floorOf, marginOf]) {
      // An eviction that is running has another goal.
      while (evicting !== null) await evicting;
      const space = await blobs.space();
      if (space === null) return;
      const neededBytes = spareOf(space) + sentBytes - storedBytes;
      if (space.freeBytes >= neededBytes) return;
      await evictOnce({ targetBytes: neededBytes, reserveBytes: 0, neededBytes });
    }
  }

  /** If the check itself fails, the write takes what space is left. */
  async function demandRoom(
    upload: BlobUpload,
    bytes: number,
    check: Promise<boolean>,
  ): Promise<void> {
    const fits = await check.catch((error: unknown) => {
      if (!isStoreFailure(error)) throw error;
      env.log.warn("cannot check the disk space for an upload", { error: errorMessage(error) });
      return true;
    });
    if (fits) return;
    refusal = { atMs: clock.now(), bytes: upload.bytes + bytes };
    throw new IoError("disk-full", `the disk has no room for ${bytes} more bytes`);
  }

  async function append(
    upload: BlobUpload,
    chunk: Uint8Array,
    endBytes: number | null,
  ): Promise<void> {
    const bytes = chunk.byteLength;
    if (!isInBudget(bytes)) {
      const laterBytes = endBytes === null ? null : Math.max(0, endBytes - upload.bytes - bytes);
      await demandRoom(
        upload,
        bytes + (laterBytes ?? 0),
        awaitRoom(bytes, upload.bytes * aheadShare, laterBytes),
      );
    }
    budget.bytes -= bytes;
    writingBytes += bytes;
    try {
      await upload.append(chunk);
    } finally {
      writingBytes -= bytes;
    }
  }

  function guard(upload: BlobUpload): BlobUpload {
    let endBytes: number | null = null;
    return overriding(upload, {
      append: (chunk) => append(upload, chunk, endBytes),
      async commit() {
        await upload.commit();
        if (refusal !== null && upload.bytes >= refusal.bytes) refusal = null;
      },
      async expect(bytes, part) {
        endBytes = part === "rest" ? upload.bytes + bytes : null;
        if (!isInBudget(bytes)) await demandRoom(upload, bytes, mayFit(bytes, part === "rest"));
      },
    });
  }

  return {
    blobs: overriding(blobs, {
      makeRoom: (sentBytes, storedBytes) =>
        makeRoom(sentBytes, storedBytes).catch((error: unknown) => {
          if (!isStoreFailure(error)) throw error;
          env.log.warn("cannot make room for an upload", { error: errorMessage(error) });
        }),
      create: async () => guard(await blobs.create()),
      async open(location) {
        const upload = await blobs.open(location);
        return upload && guard(upload);
      },
    }),
    async lastRefusal() {
      const space = refusal && (await blobs.space());
      // Discarding a stream frees nearly its known size, so the margin would be too little.
      if (refusal && space && space.freeBytes >= refusal.bytes + floorOf(space)) refusal = null;
      return refusal;
    },
    async keepReserve() {
      const space = await blobs.space();
      if (space === null) return false;
      const targetBytes = reserveOf(space);
      if (space.freeBytes < targetBytes && clock.monotonic() >= restUntilMs)
        await evictOnce({ targetBytes, reserveBytes: targetBytes, neededBytes: 0 });
      return true;
    },
  };
}

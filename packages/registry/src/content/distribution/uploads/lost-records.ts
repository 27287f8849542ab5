// Recognizes stored bytes whose records the store may have lost, which the sweep must keep.

import type { Clock } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import {
  Ages,
  type BlobLocation,
  type BlobStore,
  readAge,
  readEpoch,
  withSnapshot,
} from "../../../base/index.ts";

interface Stores {
  readonly store: Store;
  readonly blobs: BlobStore;
}

/** Allows for a blob store whose clock is ahead. */
const clockSkewMsMax = 15 * 60_000;
const unwitnessedKeptMs = 30 * 24 * 3_600_000;

/** What a crash has left must not fill a disk. */
const freeShareMin = 0.05;

/** Returns true if the bytes of an orphan or an upload predate a possible loss of commits. */
export async function predatesLoss(
  clock: Clock,
  stores: Stores,
  location: BlobLocation,
): Promise<boolean> {
  const { keepsBeforeMs } = await withSnapshot(stores.store, readEpoch);
  if (keepsBeforeMs === undefined) return false;
  const stat = await stores.blobs.stat(location);
  const ages = new Ages(clock);
  const lostMs = Math.max(keepsBeforeMs, ages.latestMs(keepsBeforeMs));
  return stat !== null && ages.earliestMs(stat.modifiedMs) < lostMs + clockSkewMsMax;
}

/**
 * Returns true for recent bytes from before this process started. No commit counter covers the last commits
 * of a crashed registry, so the store may have lost their record unnoticed.
 */
export async function mayBeUnwitnessed(
  clock: Clock,
  { store, blobs }: Stores,
  location: BlobLocation,
  startedMs: number,
): Promise<boolean> {
  const stat = await blobs.stat(location);
  const skewMs = blobs.isRemote === true ? clockSkewMsMax : 0;
  if (stat === null) return false;
  const ages = new Ages(clock);
  if (ages.earliestMs(stat.modifiedMs) >= ages.latestMs(startedMs) + skewMs) return false;
  const { settledMs = 0 } = await withSnapshot(store, readEpoch);
  if (ages.latestMs(stat.modifiedMs) <= ages.earliestMs(settledMs)) return false;
  if ((await readAge(clock, store, [stat.modifiedMs])) >= unwitnessedKeptMs) return false;
  const space = await blobs.space();
  return space === null || space.freeBytes >= space.totalBytes * freeShareMin;
}

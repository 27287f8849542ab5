// Keeps the blobs that lost commits may have referenced.

import type { Clock, Env } from "@sampan/env";
import type { BlobLocation, BlobStore } from "../../blobs/blobs.ts";
import { overriding } from "../../blobs/overriding.ts";
import { Ages, readAge } from "../../meta/ages/ages.ts";
import { readEpoch } from "../../meta/epoch.ts";
import { readReasonToWait } from "../../meta/hold.ts";
import { isStoreFailure } from "../../meta/outcome.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { Stores } from "./evidence.ts";
import type { EpochWatch } from "./watch.ts";

/** After a failover, garbage waits this long for the evidence of other registries. */
const evidenceWaitMs = 10_000;
/** Older uploads are treated like any other blob. */
const ownUploadsMax = 1_024;
/** Allows for a blob store whose clock is ahead. */
const clockSkewMsMax = 15 * 60_000;
const unwitnessedKeptMs = 30 * 24 * 3_600_000;
/** What a crash has left must not fill a disk. */
const freeShareMin = 0.05;

/** Skips deletions while the hold applies to them. The sweep then finds the bytes as orphans. */
export function keepingBlobs(env: Env, { store, blobs }: Stores, watch: EpochWatch): BlobStore {
  /** These began in this epoch, so a failed upload can give its space back. */
  const ownUploads = new Set<BlobLocation>();
  watch.onChange(() => ownUploads.clear());
  const startedMs = env.clock.now();

  async function isSettled(): Promise<boolean> {
    try {
      if (!(await watch.isCertain())) return false;
      return (await withSnapshot(store, (at) => readReasonToWait(at, "deletes-blobs"))) === null;
    } catch (error) {
      if (!isStoreFailure(error)) throw error;
      return false;
    }
  }

  return overriding(blobs, {
    async create() {
      const upload = await blobs.create();
      const [oldest] = ownUploads.add(upload.location);
      if (oldest !== undefined && ownUploads.size > ownUploadsMax) ownUploads.delete(oldest);
      return upload;
    },
    mayDelete: async () => (await isSettled()) && (await blobs.mayDelete?.()) !== false,
    mayBeAcknowledged: async (location) =>
      !ownUploads.has(location) &&
      ((await predatesLoss(env.clock, { store, blobs }, location)) ||
        (await mayBeUnwitnessed(env.clock, { store, blobs }, location, startedMs))),
    async delete(location) {
      if (ownUploads.delete(location) || (await isSettled())) await blobs.delete(location);
    },
    async deleteAll(locations) {
      const waitMs = watch.changedMs + evidenceWaitMs - env.clock.monotonic();
      if (waitMs > 0) await env.clock.sleep(waitMs);
      if (await isSettled()) await blobs.deleteAll(locations);
    },
  });
}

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
 * Returns true for recent bytes from before this process started. No witness covers the last commits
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

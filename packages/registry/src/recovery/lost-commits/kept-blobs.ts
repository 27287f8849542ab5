// Keeps the blobs that lost commits may have referenced.

import type { Env } from "@sampan/env";
import {
  type BlobLocation,
  type BlobStore,
  isStoreFailure,
  overriding,
  readReasonToWait,
  withSnapshot,
} from "../../base/index.ts";
import { mayBeUnwitnessed, predatesLoss } from "../../content/index.ts";
import type { Stores } from "./evidence.ts";
import type { EpochWatch } from "./watch.ts";

/** After a failover, garbage waits this long for the evidence of other registries. */
const evidenceWaitMs = 10_000;
/** Older uploads are treated like any other blob. */
const ownUploadsMax = 1_024;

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

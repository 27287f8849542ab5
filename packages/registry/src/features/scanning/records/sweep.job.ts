// Deletes what scans leave behind: the job history of deleted manifests, the indexes of layers that
// garbage collection has removed, and the progress of scan-all executions that left the history.

import { type Env, errorMessage, ok } from "@sampan/env";
import { runPeriodically } from "@sampan/env/async";
import type { Entry, Key, Range, Store, Transaction } from "@sampan/kv/txn";
import { listExecutions, sweepExecutions } from "../../../jobs/executions.ts";
import { executionKey } from "../../../jobs/job-keys.ts";
import { blobKey } from "../../../meta/keys.ts";
import { isStoreFailure, runTransaction } from "../../../meta/outcome.ts";
import { scanPages } from "../../../meta/scan-pages.ts";
import { snapshotPerRead, withSnapshot } from "../../../meta/snapshot.ts";
import { vendorOf } from "../scans/scan-queue.ts";
import {
  executionOfScanAllKey,
  layerIndexesRange,
  layerOfIndexKey,
  manifestOfScanKey,
  scanAllRange,
  scanKey,
  scanRange,
} from "./scan-keys.store.ts";

const intervalMs = 15 * 60_000;
const pageKeys = 500;

export function createScanSweep(
  env: Env,
  store: Store,
): { run(signal: AbortSignal): Promise<void> } {
  return {
    run(signal) {
      const run = () =>
        sweepScans(store, signal).catch((error: unknown) => {
          if (!isStoreFailure(error)) throw error;
          env.log.warn("cannot delete unused scan data", { error: errorMessage(error) });
        });
      return runPeriodically(env.clock, { intervalMs, delayMs: 60_000, run }, signal);
    },
  };
}

/** A commit that fails is left to the next sweep. */
export async function sweepScans(store: Store, signal: AbortSignal): Promise<void> {
  const pagesOf = (range: Range) =>
    scanPages(snapshotPerRead(store), range, { limit: pageKeys, keysOnly: true, signal });
  for await (const page of pagesOf(scanRange("deleted", null))) {
    for (const { key } of page) if (!signal.aborted) await sweepJobs(store, key);
  }
  for await (const page of pagesOf(layerIndexesRange())) {
    await deleteOrphans(store, page, (key) => blobKey(layerOfIndexKey(key)));
  }
  for await (const page of pagesOf(scanAllRange())) {
    await deleteOrphans(store, page, (key) => executionKey(executionOfScanAllKey(key)));
  }
}

async function sweepJobs(store: Store, marker: Key): Promise<void> {
  const manifest = manifestOfScanKey(marker);
  const vendor = vendorOf(manifest);
  // The manifest may have been pushed and scanned again, and then it needs its latest log.
  const record = await withSnapshot(store, (reader) => reader.get(scanKey("record", manifest)));
  if (record === null) await sweepExecutions(store, vendor, 0);
  await runTransaction<null, never>(store, async (transaction) => {
    const isScanned = (await transaction.get(scanKey("record", manifest))) !== null;
    if (isScanned || (await listExecutions(transaction, vendor)).length === 0) {
      transaction.delete(marker);
    }
    return ok(null);
  });
}

/** Deletes the keys whose owner is gone. The lock conflicts with a push that brings it back. */
async function deleteOrphans(
  store: Store,
  page: readonly Entry[],
  ownerOf: (key: Key) => Key,
): Promise<void> {
  const keys = page.map(({ key }) => key);
  await runTransaction<null, never>(store, async (transaction: Transaction) => {
    const owners = await transaction.getMany(keys.map(ownerOf));
    const orphans = keys.filter((_, index) => owners[index] === null);
    if (orphans.length > 0) await transaction.lock(orphans.map(ownerOf));
    for (const key of orphans) transaction.delete(key);
    return ok(null);
  });
}

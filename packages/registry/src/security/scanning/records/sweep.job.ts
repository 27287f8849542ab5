// Deletes what scans leave behind: the job history of deleted manifests, the indexes of layers that
// garbage collection has removed, and the progress of scan-all executions that left the history.

import { ok } from "@sampan/env";
import type { Entry, Key, Range, Store, Transaction } from "@sampan/kv/txn";
import {
  jobExecutions,
  type Loop,
  listExecutions,
  loop,
  runTransaction,
  scanPages,
  snapshotPerRead,
  sweepExecutions,
  withSnapshot,
} from "../../../base/index.ts";
import {
  blobRecords,
  deletedScans,
  layerIndexes,
  scanAllProgress,
  scanRecords,
} from "../../../content/index.ts";
import { vendorOf } from "../scans/scan-queue.ts";

const intervalMs = 15 * 60_000;
const pageKeys = 500;

export function createScanSweep(store: Store): Loop {
  const run = (signal: AbortSignal) => sweepScans(store, signal);
  return loop({
    name: "cleanup of scan data",
    effects: "none",
    everyMs: intervalMs,
    delayMs: 60_000,
    run,
  });
}

/** A commit that fails is left to the next sweep. */
export async function sweepScans(store: Store, signal: AbortSignal): Promise<void> {
  const pagesOf = (range: Range) =>
    scanPages(snapshotPerRead(store), range, { limit: pageKeys, keysOnly: true, signal });
  for await (const page of pagesOf(deletedScans.range())) {
    for (const { key } of page) if (!signal.aborted) await sweepJobs(store, key);
  }
  for await (const page of pagesOf(layerIndexes.range())) {
    await deleteOrphans(store, page, (key) => blobRecords.key(layerIndexes.idOf(key)));
  }
  for await (const page of pagesOf(scanAllProgress.range())) {
    await deleteOrphans(store, page, (key) => jobExecutions.key(scanAllProgress.idOf(key)));
  }
}

async function sweepJobs(store: Store, marker: Key): Promise<void> {
  const manifest = deletedScans.idOf(marker);
  const vendor = vendorOf(manifest);
  // The manifest may have been pushed and scanned again, and then it needs its latest log.
  const hasRecord = await withSnapshot(store, (reader) => scanRecords.has(reader, manifest));
  if (!hasRecord) await sweepExecutions(store, vendor, 0);
  await runTransaction<null, never>(store, async (transaction) => {
    const isScanned = await scanRecords.has(transaction, manifest);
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

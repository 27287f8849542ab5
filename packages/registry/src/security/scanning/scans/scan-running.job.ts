// Scans the images that have started to run and have no result, ahead of the other scans in the queue.
// Only a few are queued at a time, so that the first report of a large cluster does not delay scans on push.

import { IoError, ok } from "@sampan/env";
import type { Transaction } from "@sampan/kv/txn";
import {
  atOnce,
  hasRows,
  type Loop,
  lineUpForJobNumbers,
  loop,
  moveToFront,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import {
  findHolders,
  type ManifestOf,
  runningTotals,
  scanRecords,
  startedDigests,
} from "../../../content/index.ts";
import { type QueueDeps, queueScan } from "./scan-queue.ts";
import { isUnfinished, readCurrentRecords } from "./scan-status.ts";

const pollMs = 5_000;
const busyPollMs = 500;
/** No further digest is taken while this many of the loop's scans are unfinished. */
const outstandingMax = 16;
const digestsTogether = 8;
/** The limit for one transaction. Each scan writes about ten keys. */
const scansTogetherMax = 64;

export function createScanRunningLoop(deps: QueueDeps): Loop {
  const { store } = deps;
  let outstanding: readonly ManifestOf[] = [];
  return loop({
    name: "scanning of running images",
    effects: "none",
    everyMs: pollMs,
    async run() {
      const [hasStarted, records] = await withSnapshot(store, (reader) =>
        Promise.all([
          hasRows(reader, startedDigests.range()),
          readCurrentRecords(reader, outstanding),
        ]),
      );
      outstanding = outstanding.filter((_, at) => isUnfinished(records[at] ?? null));
      if (!hasStarted) return {};
      if (outstanding.length >= outstandingMax) return { waitMs: busyPollMs };
      const queued = await runTransaction<ManifestOf[], never>(store, async (it, attempt) => {
        await lineUpForJobNumbers(it, attempt);
        return ok(await queueNext(deps, it));
      });
      if (!queued.ok) throw new IoError("io", `cannot queue scans: ${queued.error.code}`);
      outstanding = [...outstanding, ...queued.value];
      return atOnce;
    },
  });
}

/** Takes the next digests from the list, and returns the images whose scans now come first. */
async function queueNext(deps: QueueDeps, transaction: Transaction): Promise<ManifestOf[]> {
  const [batch] = await startedDigests
    .withFallback({ digests: [] })
    .scan(transaction, startedDigests.range(), { limit: 1 });
  if (batch === undefined) return [];
  const next = batch.value.digests.slice(0, digestsTogether);
  const running = await runningTotals.existing(transaction, next, (digest) => digest);
  const images = (await findHolders(transaction, running)).flatMap((each) => each.images);
  const records = await readCurrentRecords(transaction, images);
  const queued: ManifestOf[] = [];
  let [added, isComplete] = [0, true];
  for (const [at, image] of images.entries()) {
    const before = records[at] ?? null;
    // A scan that has failed or was stopped is not repeated at every start of a container.
    if (before !== null && !isUnfinished(before)) continue;
    if (before === null) {
      isComplete = added < scansTogetherMax;
      if (!isComplete) break;
      // A refusal needs no report: the manifest is no image, or its project cannot scan.
      const request = { ...image, trigger: "EVENT" } as const;
      if (!(await queueScan(deps, transaction, request, isUnfinished)).ok) continue;
      added += 1;
    } else if (queued.length >= scansTogetherMax) continue;
    const record = await scanRecords.get(transaction, image);
    if (isUnfinished(record)) await moveToFront(transaction, record.task, deps.env.clock.now());
    queued.push(image);
  }
  const digests = batch.value.digests.slice(isComplete ? next.length : 0);
  if (digests.length === 0) startedDigests.delete(transaction, batch.id);
  else startedDigests.put(transaction, batch.id, { digests });
  return queued;
}

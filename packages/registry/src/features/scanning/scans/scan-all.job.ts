// Scans all artifacts. The job walks the manifests in key order and keeps a bounded number of scans
// in the queue, so that a scan on push never waits behind the whole registry. Its position is
// stored with each scan that it queues, so it resumes after a restart.

import { err, IoError, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import { isChild } from "../../../content/manifests/artifact-visibility.ts";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { manifestLinks } from "../../../content/manifests/manifest-records.ts";
import { type Actor, emitJobEvent } from "../../../events/actor.ts";
import { addExecution, lineUpForJobNumbers, listExecutions } from "../../../jobs/executions.ts";
import type { JobKind } from "../../../jobs/job-kind.ts";
import { isFinal, noTasks, type TaskCounts } from "../../../jobs/jobs.core.ts";
import type { Execution } from "../../../jobs/records.store.ts";
import { type CommitFailure, runTransaction } from "../../../meta/outcome.ts";
import { withSnapshot } from "../../../meta/snapshot.ts";
import {
  type ImageRecord,
  type ScanAllProgress,
  scanAllProgress,
} from "../records/scan-records.store.ts";
import type { ScanStatus } from "../scan.core.ts";
import { type QueueDeps, queueScan, stopImages } from "./scan-queue.ts";
import { isUnfinished, readCurrentRecords } from "./scan-status.ts";

/** Harbor's name of the job type. */
export const scanAll = "SCAN_ALL";
export const scanAllVendor = { type: scanAll, id: 0 } as const;

/** No further manifest is queued while this many scans are unfinished. */
export const outstandingMax = 64;
const pollMs = 200;

/** Returns the progress of the execution, which is empty until it has started. */
async function findProgress(reader: Reader, execution: number): Promise<ScanAllProgress> {
  const progress = await scanAllProgress.get(reader, execution);
  if (progress !== null) return progress;
  return { execution, after: null, isListed: false, ended: noTasks, outstanding: [] };
}

/** Returns the number of the execution's images by scan status. */
export async function countScans(reader: Reader, execution: Execution): Promise<TaskCounts> {
  const { ended, outstanding } = await findProgress(reader, execution.id);
  const counts = { ...ended };
  for (const record of await readCurrentRecords(reader, outstanding)) {
    // An image that was deleted meanwhile counts as stopped.
    counts[record?.type === "image" ? record.status : "Stopped"] += 1;
  }
  return counts;
}

export function startScanAll(
  store: Store,
  by: Actor,
): Promise<Result<null, { readonly code: "in-progress" } | CommitFailure>> {
  return runTransaction(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const executions = await listExecutions(transaction, scanAllVendor);
    if (executions.some(({ birthTs }) => attempt.isOurs(BigInt(birthTs)))) return ok(null);
    if (executions.some(({ status }) => !isFinal(status))) {
      return err({ code: "in-progress" as const });
    }
    emitJobEvent(transaction, by, { resource: "job", operation: "create", name: scanAll });
    await addExecution(transaction, {
      vendor: scanAllVendor,
      trigger: "MANUAL",
      attributes: {},
      tasks: [{ kind: scanAll, parameters: {} }],
      nowMs: by.nowMs,
    });
    return ok(null);
  });
}

/** Stops the scans that the execution has queued, and keeps it from queueing more. */
export function stopQueuedScans(
  store: Store,
  execution: number,
  by: Actor,
): Promise<Result<null, CommitFailure>> {
  return runTransaction<null, never>(store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const progress = await findProgress(transaction, execution);
    await stopImages(transaction, progress.outstanding, by);
    scanAllProgress.put(transaction, execution, { ...progress, isListed: true });
    return ok(null);
  });
}

export function createScanAllJob(deps: QueueDeps): JobKind {
  const { env, store } = deps;
  return {
    name: scanAll,
    effects: "none",
    runsMax: 1,
    triesMax: 3,
    kept: 20,
    async run({ log }, _parameters, signal) {
      const executions = await withSnapshot(store, (it) => listExecutions(it, scanAllVendor));
      const execution = executions.find(({ counts }) => counts.Running > 0);
      if (execution === undefined) return;
      for (;;) {
        signal.throwIfAborted();
        const stepped = await runTransaction<Step, never>(store, async (transaction, attempt) => {
          await lineUpForJobNumbers(transaction, attempt);
          return ok(await step(deps, transaction, execution));
        });
        if (!stepped.ok) throw new IoError("io", `cannot queue scans: ${stepped.error.code}`);
        const { progress, refusals } = stepped.value;
        for (const message of refusals) log.warn(message);
        const { isListed, outstanding, ended } = progress;
        if (isListed && outstanding.length === 0) {
          log.info(`${ended.Success} scanned, ${ended.Error} failed, ${ended.Stopped} stopped`);
          return;
        }
        if (isListed || outstanding.length >= outstandingMax) await env.clock.sleep(pollMs, signal);
      }
    },
  };
}

interface Step {
  readonly progress: ScanAllProgress;
  readonly refusals: readonly string[];
}

/** Counts the scans that have ended, and queues those of the next manifests. */
async function step(
  deps: QueueDeps,
  transaction: Transaction,
  execution: Execution,
): Promise<Step> {
  const before = await findProgress(transaction, execution.id);
  const records = await readCurrentRecords(transaction, before.outstanding);
  const ended: Record<ScanStatus, number> = { ...before.ended };
  const outstanding = before.outstanding.filter((_, index) => {
    const record = records[index] ?? null;
    const status = record?.type === "image" ? record.status : "Stopped";
    if (isUnfinished(record)) return true;
    ended[status] += 1;
    return false;
  });
  const progress = { ...before, ended, outstanding };
  const refusals: string[] = [];
  const limit = before.isListed ? 0 : outstandingMax - outstanding.length;
  const manifests = limit > 0 ? await listManifestsAfter(transaction, before.after, limit) : [];
  if (limit > 0 && manifests.length === 0) progress.isListed = true;
  const skip = (record: ImageRecord | null): boolean =>
    (record !== null && record.startMs > execution.startMs) || isUnfinished(record);
  for (const manifest of manifests) {
    if (outstanding.length >= outstandingMax) break;
    progress.after = manifest;
    // A child is scanned with its index.
    if (await isChild(transaction, manifest)) continue;
    const { repository } = manifest;
    const request = { ...manifest, trigger: execution.trigger };
    const queued = await queueScan(deps, transaction, request, skip);
    if (queued.ok) {
      outstanding.push(...queued.value.images.map((digest) => ({ repository, digest })));
    } else if (queued.error.code === "scanner-unavailable") {
      refusals.push(`skipped ${repository}@${manifest.digest}: ${queued.error.message}`);
    }
  }
  if (limit > 0 || outstanding.length < before.outstanding.length) {
    scanAllProgress.put(transaction, execution.id, progress);
  }
  return { progress, refusals };
}

async function listManifestsAfter(
  reader: Reader,
  after: ManifestOf | null,
  limit: number,
): Promise<ManifestOf[]> {
  return manifestLinks.scanIds(reader, manifestLinks.range(null, after), { limit });
}

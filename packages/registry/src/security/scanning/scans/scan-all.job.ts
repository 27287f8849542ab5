// Scans all artifacts. The job walks the running images, and then all manifests in key order. It keeps a
// bounded number of scans in the queue, so that a scan on push never waits behind the whole registry.
// Its position is stored with each scan that it queues, so it resumes after a restart. The same job
// gives their first scan to the older images of a project that starts to block.

import { err, IoError, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import {
  type Actor,
  addExecution,
  type CommitFailure,
  type Execution,
  emitJobEvent,
  findProject,
  isFinal,
  type JobKind,
  jobExecutions,
  keyAfter,
  lineUpForJobNumbers,
  listExecutions,
  noTasks,
  type ProjectName,
  projectOf,
  projectSetting,
  readMinimums,
  runTransaction,
  type TaskCounts,
  under,
  withSnapshot,
} from "../../../base/index.ts";
import {
  type ImageScanRecord,
  isChild,
  listRunningImages,
  type ManifestOf,
  manifestKey,
  manifestLinks,
  type ScanAllProgress,
  type ScanStatus,
  scanAllProgress,
} from "../../../content/index.ts";
import { type QueueDeps, queueScan, stopImages } from "./scan-queue.ts";
import { isUnfinished, readCurrentRecords } from "./scan-status.ts";

/** Harbor's name of the job type. */
export const scanAll = "SCAN_ALL";
export const scanAllVendor = { type: scanAll, id: 0 } as const;
/** These executions scan only what was never scanned. Their history is apart from that of Harbor's API. */
const firstScansVendor = { type: scanAll, id: 1 } as const;
/** This many recent executions are searched for one that makes another needless. */
const recentMax = 20;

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

/** Returns true if the project scans on push, and its pull policy needs a scan of every image. */
async function needsFirstScans(reader: Reader, name: ProjectName): Promise<boolean> {
  const [project, minimums] = await Promise.all([findProject(reader, name), readMinimums(reader)]);
  if (project === null) return false;
  const isOn = (key: "auto_scan" | "prevent_vul") =>
    projectSetting(project.metadata, key) || projectSetting(minimums.metadata, key);
  return isOn("prevent_vul") && isOn("auto_scan");
}

/** Starts to scan the images that a project, or with null any project, would deny for lack of a scan. */
export async function queueFirstScans(
  transaction: Transaction,
  project: ProjectName | null,
  nowMs: number,
): Promise<void> {
  if (project === null) {
    const { metadata } = await readMinimums(transaction);
    if (!projectSetting(metadata, "prevent_vul") && !projectSetting(metadata, "auto_scan")) return;
  } else if (!(await needsFirstScans(transaction, project))) return;
  if ((await listManifests(transaction, { project, after: null, limit: 1 })).length === 0) return;
  for (const each of await listExecutions(transaction, firstScansVendor, { limit: recentMax })) {
    const isWaiting = each.counts.Pending > 0 && projectIn(each) === project;
    if (isWaiting && (await scanAllProgress.get(transaction, each.id)) === null) return;
  }
  await addExecution(transaction, {
    vendor: firstScansVendor,
    trigger: "EVENT",
    attributes: project === null ? {} : { project },
    tasks: [{ kind: scanAll, parameters: {} }],
    nowMs,
  });
}

function projectIn({ attributes }: Execution): ProjectName | null {
  return (attributes["project"] as ProjectName | undefined) ?? null;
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
    async run({ log, execution: id }, _parameters, signal) {
      const execution = await withSnapshot(store, (reader) => jobExecutions.get(reader, id));
      if (execution === null) return;
      const images = await listRunningImages(store, signal);
      const project = projectIn(execution);
      const own = images.filter((it) => project === null || projectOf(it.repository) === project);
      const running = new Map(own.map((image) => [manifestKey(image), image]));
      for (;;) {
        signal.throwIfAborted();
        const stepped = await runTransaction<Step, never>(store, async (transaction, attempt) => {
          await lineUpForJobNumbers(transaction, attempt);
          return ok(await step(deps, transaction, execution, running));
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
  running: ReadonlyMap<string, ManifestOf>,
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
  const page = { project: projectIn(execution), after: before.after, limit };
  const first = running
    .entries()
    .take(before.after === null && limit > 0 ? running.size : 0)
    .filter(([key]) => key > (before.afterRunning ?? ""))
    .take(Math.max(limit, 0))
    .map(([, image]) => image)
    .toArray();
  const isRunning = first.length > 0;
  const manifests = isRunning || limit <= 0 ? first : await listManifests(transaction, page);
  if (limit > 0 && manifests.length === 0) progress.isListed = true;
  const isFirstOnly = execution.vendor.id === firstScansVendor.id;
  const skip = (record: ImageScanRecord | null): boolean =>
    (record !== null && (isFirstOnly || record.startMs > execution.startMs)) ||
    isUnfinished(record);
  for (const manifest of manifests) {
    if (outstanding.length >= outstandingMax) break;
    if (isRunning) progress.afterRunning = manifestKey(manifest);
    else progress.after = manifest;
    const { repository } = manifest;
    const project = projectOf(repository);
    if (isFirstOnly && (project === null || !(await needsFirstScans(transaction, project))))
      continue;
    // A child is scanned with its index.
    if (!isRunning && (await isChild(transaction, manifest))) continue;
    const request = { ...manifest, trigger: execution.trigger };
    const queued = await queueScan(deps, transaction, request, skip);
    if (queued.ok) {
      if (isFirstOnly && !queued.value.isNew) continue;
      const images = queued.value.images.map((digest) => ({ repository, digest }));
      // The running images have been counted already.
      const isCounted = (image: ManifestOf) =>
        running.has(manifestKey(image)) && manifestKey(image) <= (progress.afterRunning ?? "");
      outstanding.push(...images.filter((image) => isRunning || !isCounted(image)));
    } else if (queued.error.code === "scanner-unavailable") {
      refusals.push(`skipped ${repository}@${manifest.digest}: ${queued.error.message}`);
    }
  }
  if (limit > 0 || outstanding.length < before.outstanding.length) {
    scanAllProgress.put(transaction, execution.id, progress);
  }
  return { progress, refusals };
}

interface Page {
  /** Null for all projects. */
  readonly project: ProjectName | null;
  readonly after: ManifestOf | null;
  readonly limit: number;
}

function listManifests(reader: Reader, { project, after, limit }: Page): Promise<ManifestOf[]> {
  const all = under(manifestLinks.prefix + (project === null ? "" : `${project}/`));
  const range = after === null ? all : { ...all, start: keyAfter(manifestLinks.key(after)) };
  return manifestLinks.scanIds(reader, range, { limit });
}

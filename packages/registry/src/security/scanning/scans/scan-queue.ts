// Queues and stops scans, and reads their logs. Each image has one task in the shared job queue,
// which is written in the same transaction as the image's scan record.

import { createHash } from "node:crypto";
import { type Env, err, errorMessage, ok, type Result } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";
import {
  type Actor,
  addExecution,
  jobTasks,
  lineUpForJobNumbers,
  projectOf,
  readLog,
  runTransaction,
  stopAll,
  type Vendor,
} from "../../../base/index.ts";
import {
  type ArtifactContent,
  describedManifests,
  type ImageScanRecord,
  isGenerated,
  type ManifestOf,
  manifestLinks,
  scanRecords,
} from "../../../content/index.ts";
import type { ScanOutcome, ScanRefusal, ScanRequest, SelectScanner } from "../scan-services.ts";
import { emitScanFinished } from "./finished-event.store.ts";
import { findRunnableImages } from "./runnable-images.store.ts";
import { isUnfinished, readImageRecords } from "./scan-status.ts";

/** Harbor's name of the job type. */
export const imageScan = "IMAGE_SCAN";

export interface QueueDeps {
  readonly env: Env;
  readonly store: Store;
  readonly content: ArtifactContent;
  readonly selectScanner: SelectScanner;
}

/** Each manifest has a job history of its own, so that the log of its latest scan is retained. */
export function vendorOf({ repository, digest }: ManifestOf): Vendor {
  const hash = createHash("sha256").update(`${repository}@${digest}`).digest();
  return { type: imageScan, id: hash.readUIntBE(0, 6) };
}

export function startScan(deps: QueueDeps, request: ScanRequest): Promise<ScanOutcome> {
  return runTransaction<null, ScanRefusal>(deps.store, async (transaction, attempt) => {
    await lineUpForJobNumbers(transaction, attempt);
    const queued = await queueScan(deps, transaction, request, isUnfinished);
    if (!queued.ok) return queued;
    if (queued.value.isNew || attempt.mayBeDone) return ok(null);
    const message = `a scan of ${request.repository}@${request.digest} is already in progress`;
    return err({ code: "in-progress", message });
  });
}

export interface QueuedScan {
  /** The images that the request covers, including those that were skipped. */
  readonly images: readonly Digest[];
  /** False if nothing was written. */
  readonly isNew: boolean;
}

/** Queues a scan of each image of the manifest, unless `skip` returns true for its record. */
export async function queueScan(
  deps: QueueDeps,
  transaction: Transaction,
  request: ScanRequest,
  skip: (record: ImageScanRecord | null) => boolean,
): Promise<Result<QueuedScan, ScanRefusal>> {
  const [found, isCopy] = await Promise.all([
    findTargets(deps, transaction, request),
    isGenerated(transaction, request),
  ]);
  if (isCopy) {
    const message = `${request.repository}@${request.digest} is an eStargz copy; scan its original`;
    return err({ code: "not-scannable", message });
  }
  if (!found.ok) return found;
  const { env } = deps;
  const { repository, digest, trigger } = request;
  const images = found.value;
  const nowMs = env.clock.now();

  /** Returns the task's id. The lock makes a concurrent deletion of the manifest conflict. */
  async function addTask(manifest: ManifestOf, reportId: string): Promise<number> {
    await transaction.lock([manifestLinks.key({ repository, digest: manifest.digest })]);
    const parameters = { ...manifest, report_id: reportId };
    const execution = await addExecution(transaction, {
      vendor: vendorOf(manifest),
      trigger,
      attributes: parameters,
      tasks: [{ kind: imageScan, parameters }],
      nowMs,
    });
    return execution.firstTask;
  }

  const records = await readImageRecords(transaction, repository, images);
  let isNew = false;
  for (const [index, child] of images.entries()) {
    const previous = records[index] ?? null;
    if (skip(previous)) continue;
    const image = { repository, digest: child };
    const reportId = env.random.uuid();
    scanRecords.put(transaction, image, {
      type: "image",
      reportId,
      task: await addTask(image, reportId),
      operator: request.operator,
      status: "Pending",
      message: "",
      startMs: nowMs,
      endMs: null,
      result: previous?.result ?? null,
    });
    isNew = true;
  }
  if (images[0] === digest) return ok({ images, isNew });

  const previous = await scanRecords.get(transaction, request);
  const isSame = previous?.type === "index" && previous.children.join() === images.join();
  if (isSame && !isNew) return ok({ images, isNew });
  const reportId = env.random.uuid();
  const merged = isSame ? previous.merged : null;
  scanRecords.put(transaction, request, { type: "index", reportId, children: images, merged });
  // An image's task merges the summaries of its indexes. Without one, the index needs its own.
  if (isNew) await transaction.lock([manifestLinks.key({ repository, digest })]);
  else await addTask({ repository, digest }, reportId);
  return ok({ images, isNew: true });
}

/** Gives an index an overview if each of its images already has a scan. It scans nothing. */
export async function summarizeIndex(
  deps: QueueDeps,
  transaction: Transaction,
  index: ManifestOf,
): Promise<void> {
  const images = await findTargets(deps, transaction, index);
  if (!images.ok) return;
  const records = await readImageRecords(transaction, index.repository, images.value);
  if (records.includes(null)) return;
  await queueScan(deps, transaction, { ...index, trigger: "EVENT", operator: "" }, () => true);
}

async function findTargets(
  { content, selectScanner }: QueueDeps,
  reader: Reader,
  manifest: ManifestOf,
): Promise<Result<Digest[], ScanRefusal>> {
  const { repository, digest } = manifest;
  const project = projectOf(repository);
  const link = await describedManifests.get(reader, { repository, digest });
  if (link === null || project === null) {
    return err({ code: "manifest-unknown", message: `artifact ${repository}@${digest} not found` });
  }
  const scanner = await selectScanner(reader, project);
  if (!scanner.ok) return err({ code: "scanner-unavailable", message: scanner.error });
  try {
    const images = await findRunnableImages(reader, content, manifest);
    if (images.length > 0) return ok(images);
  } catch (error) {
    if (!(error instanceof ScanError)) throw error;
    return err({ code: "not-scannable", message: errorMessage(error) });
  }
  const { artifactType, mediaType } = link;
  const message =
    `the scanner does not support scanning artifact with mime type ${artifactType ?? mediaType}: ` +
    `${repository}@${digest} contains no runnable image`;
  return err({ code: "not-scannable", message });
}

/** Stops the scan of an image, or of all images of an index. A scan that has ended is unchanged. */
export function stopScan(store: Store, manifest: ManifestOf, by: Actor): Promise<ScanOutcome> {
  const { repository, digest } = manifest;
  return runTransaction<null, ScanRefusal>(store, async (transaction) => {
    const record = await scanRecords.get(transaction, manifest);
    if (record === null) {
      return err({ code: "no-scan", message: `no scan job for artifact ${repository}@${digest}` });
    }
    const digests = record.type === "index" ? record.children : [digest];
    const images = digests.map((each) => ({ repository, digest: each }));
    await stopImages(transaction, images, by);
    return ok(null);
  });
}

/** Writes one audit event if any scan was in progress. */
export async function stopImages(
  transaction: Transaction,
  images: readonly ManifestOf[],
  by: Actor,
): Promise<void> {
  const tasks = [];
  for (const image of images) {
    const [record = null] = await readImageRecords(transaction, image.repository, [image.digest]);
    if (!isUnfinished(record)) continue;
    const stopped = { ...record, status: "Stopped", endMs: by.nowMs } as const;
    scanRecords.put(transaction, image, stopped);
    emitScanFinished(transaction, image, stopped);
    const task = await jobTasks.get(transaction, record.task);
    if (task !== null) tasks.push(task);
  }
  await stopAll(transaction, { tasks, name: imageScan }, by);
}

/** Further images of an index are left out of its log. */
const logCharsMax = 2 * 1024 * 1024;

/**
 * Returns the log of the scan with this report id, or null. The log of an index is that of each of
 * its images, and it also accepts the report id of one of them.
 */
export async function readScanLog(
  reader: Reader,
  manifest: ManifestOf,
  reportId: string,
): Promise<string | null> {
  const record = await scanRecords.get(reader, manifest);
  if (record === null) return null;
  if (record.type === "image") {
    return record.reportId === reportId ? readLog(reader, record.task) : null;
  }
  const images = await readImageRecords(reader, manifest.repository, record.children);
  const own = images.find((image) => image?.reportId === reportId);
  if (own) return readLog(reader, own.task);
  if (record.reportId !== reportId) return null;
  let text = "";
  for (const [index, image] of images.entries()) {
    if (text.length > logCharsMax) return `${text}[the logs of further images are omitted]\n`;
    if (image === null) continue;
    text += `---------- ${record.children[index]} ----------\n${await readLog(reader, image.task)}`;
  }
  return text;
}

// Reads the scans of manifests. A task can end without updating its record, if it is stopped through
// the job service or keeps losing its process, so an unfinished record is checked against its task.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { jobTasks } from "../../../base/index.ts";
import {
  type ImageScanRecord,
  type ManifestOf,
  type Scan,
  type ScanRecord,
  scanRecords,
} from "../../../content/index.ts";
import { aggregateScans } from "../reports/index-scan.core.ts";
import { isInProgress } from "../scan.core.ts";

/** Like `scanRecords.getMany`, but with the status of the task if that has ended first. */
export async function readCurrentRecords(
  reader: Reader,
  manifests: readonly ManifestOf[],
): Promise<(ScanRecord | null)[]> {
  return withTaskStatus(reader, await scanRecords.getMany(reader, manifests));
}

export async function withTaskStatus(
  reader: Reader,
  records: readonly (ScanRecord | null)[],
): Promise<(ScanRecord | null)[]> {
  const ids = records.filter(isUnfinished).map(({ task }) => task);
  const values = await jobTasks.getMany(reader, ids);
  const tasks = new Map(ids.map((id, index) => [id, values[index] ?? null]));
  return records.map((record) => {
    if (!isUnfinished(record)) return record;
    const task = tasks.get(record.task) ?? null;
    if (task !== null && isInProgress(task.status)) return record;
    const endMs = task?.endMs ?? record.startMs;
    if (task?.status === "Stopped") return { ...record, status: "Stopped", endMs };
    const message = task?.message || "the scan job ended without a result";
    return { ...record, status: "Error", message, endMs };
  });
}

export function isUnfinished(record: ScanRecord | null): record is ImageScanRecord {
  return record?.type === "image" && isInProgress(record.status);
}

/** Returns the records of images, with null for one that was never scanned. */
export async function readImageRecords(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(ImageScanRecord | null)[]> {
  const manifests = digests.map((digest) => ({ repository, digest }));
  const records = await readCurrentRecords(reader, manifests);
  return records.map((record) => (record?.type === "image" ? record : null));
}

const childrenPerRead = 5_000;

/** Implements `Reports.scans`. It takes one read, and one more if there is an index. */
export async function readScans(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(Scan | null)[]> {
  const manifests = digests.map((digest) => ({ repository, digest }));
  const records = await readCurrentRecords(reader, manifests);
  const children = records.flatMap((record) => (record?.type === "index" ? record.children : []));
  const images = new Map<Digest, ImageScanRecord | null>();
  for (let start = 0; start < children.length; start += childrenPerRead) {
    const batch = children.slice(start, start + childrenPerRead);
    const found = await readImageRecords(reader, repository, batch);
    for (const [index, digest] of batch.entries()) images.set(digest, found[index] ?? null);
  }
  return records.map((record) => {
    if (record === null) return null;
    if (record.type === "image") return scanOf(record);
    const scans = record.children.map((digest) => images.get(digest) ?? null);
    const aggregate = aggregateScans(record, scans);
    return aggregate === null ? null : { ...aggregate, children: record.children };
  });
}

export function scanOf({
  reportId,
  status,
  message,
  startMs,
  endMs,
  result,
}: ImageScanRecord): Scan {
  return { reportId, status, message, startMs, endMs, result, children: null };
}

// Derives the state of SBOM generation from the records, the job queue and the accessories.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { jobTasks } from "../../base/index.ts";
import {
  type Generation,
  type ImageSbomRecord,
  type ManifestOf,
  manifestLinks,
  type SbomRecord,
  sbomRecords,
} from "../../content/index.ts";
import { isInProgress } from "../scanning/scan.core.ts";
import { combine } from "./sbom.core.ts";

/** Returns the current records of an image, or of the images of an index. */
export async function findImageRecords(
  reader: Reader,
  manifest: ManifestOf,
): Promise<Map<Digest, ImageSbomRecord>> {
  const record = await sbomRecords.get(reader, manifest);
  const digests = record?.type === "index" ? record.children : [manifest.digest];
  return readImageRecords(reader, manifest.repository, digests);
}

/** Returns the current records of those images that have one. */
export async function readImageRecords(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<Map<Digest, ImageSbomRecord>> {
  const records = await readCurrent(reader, repository, digests);
  const images = new Map<Digest, ImageSbomRecord>();
  for (const [index, digest] of digests.entries()) {
    const record = records[index];
    if (record?.type === "image") images.set(digest, record);
  }
  return images;
}

/** Returns the states in the order of `digests`, with null for a manifest that has no SBOM. */
export async function readGenerations(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(Generation | null)[]> {
  const records = await readCurrent(reader, repository, digests);
  return Promise.all(
    records.map(async (record) => {
      if (record?.type !== "index") return record;
      const images = await readImageRecords(reader, repository, record.children);
      return combine(record.reportId, [...images.values()]);
    }),
  );
}

/** Reads records and corrects them for what has happened to their tasks and accessories since. */
async function readCurrent(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<(SbomRecord | null)[]> {
  const records = await sbomRecords.getMany(
    reader,
    digests.map((digest) => ({ repository, digest })),
  );
  return Promise.all(
    records.map(async (record) => {
      if (record?.type !== "image") return record;
      const current = await withTaskStatus(reader, record);
      const { documents } = current;
      if (documents === null) return current;
      if (await manifestLinks.has(reader, { repository, digest: documents.spdx })) return current;
      // A user has deleted the accessory.
      return current.status === "Success" ? null : { ...current, documents: null };
    }),
  );
}

/** The job queue can start, stop or fail a task without the job writing the record. */
async function withTaskStatus(reader: Reader, record: ImageSbomRecord): Promise<ImageSbomRecord> {
  if (!isInProgress(record.status)) return record;
  const task = await jobTasks.get(reader, record.task);
  if (task === null) return { ...record, status: "Stopped", endMs: record.startMs };
  const { status, message, endMs } = task;
  return { ...record, status, message: status === "Error" ? message : "", endMs };
}

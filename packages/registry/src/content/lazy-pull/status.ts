// Renders the state of artifacts' conversions.

import type { Reader } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { type ApiLazyPull, jobTasks } from "../../base/index.ts";
import { copyOrigins, findCopies } from "../manifests/lazy-copies.ts";
import { describedManifests, type ManifestOf } from "../manifests/manifest-records.ts";
import { lazyNamesOf } from "../tags/lazy-tags.ts";
import { type ConversionRecord, conversionRecords } from "./conversions.store.ts";

/** Returns the states in the order of `digests`. */
export async function lazyPullStates(
  reader: Reader,
  repository: RepositoryName,
  digests: readonly Digest[],
): Promise<ApiLazyPull[]> {
  const [copies, records, origins] = await Promise.all([
    findCopies(reader, repository, digests),
    conversionRecords.getMany(
      reader,
      digests.map((digest) => ({ repository, digest })),
    ),
    copyOrigins.getMany(
      reader,
      digests.map((digest) => ({ repository, digest })),
    ),
  ]);
  const states = digests.map(async (digest, index): Promise<ApiLazyPull> => {
    const [copy, record, origin] = [copies[index], records[index], origins[index] ?? null];
    if (copy) return describeCopy(reader, { repository, digest }, copy, record?.warning);
    if (record && record.warning === undefined) return describeTask(reader, record);
    return origin === null ? { status: "None" } : { status: "Copy", original: origin.original };
  });
  return Promise.all(states);
}

async function describeCopy(
  reader: Reader,
  { repository, digest }: ManifestOf,
  copy: Digest,
  layerWarning: string | undefined,
): Promise<ApiLazyPull> {
  const [names, link] = await Promise.all([
    lazyNamesOf(reader, { repository, digest }),
    describedManifests.get(reader, { repository, digest: copy }),
  ]);
  const taken = names.flatMap(({ name, isStored }) => (isStored ? [name] : []));
  const warnings = layerWarning === undefined ? [] : [layerWarning];
  if (taken.length > 0)
    warnings.push(`pushed tags are served instead of the copy: ${taken.join(", ")}`);
  return {
    status: "Success",
    digest: copy,
    size: link?.totalBytes ?? 0,
    tags: names.flatMap(({ name, isStored }) => (isStored ? [] : [name])),
    ...(warnings.length > 0 && { warning: warnings.join("; ") }),
  };
}

async function describeTask(reader: Reader, record: ConversionRecord): Promise<ApiLazyPull> {
  const task = await jobTasks.get(reader, record.task);
  const error = record.failure ?? task?.message;
  // The job history drops old tasks, and a task that leaves its record has made no copy.
  const isOver = task === null || task.status === "Success" || record.failure !== undefined;
  const status = isOver ? (error ? "Error" : "Stopped") : task.status;
  return error ? { status, error } : { status };
}

// Queues conversions. A manifest has at most one task in progress.

import type { Transaction } from "@sampan/kv/txn";
import type { Tag } from "@sampan/oci/model";
import {
  type Actor,
  addExecution,
  findProject,
  ignoreUnreadable,
  isFinal,
  jobTasks,
  lazyTagSuffix,
  projectOf,
  readBatch,
  stopAll,
  type Trigger,
} from "../../base/index.ts";
import { manifestOutlines } from "../manifests/content-records.ts";
import { findCopy, findOrigin } from "../manifests/lazy-copies.ts";
import {
  describedManifests,
  type ManifestOf,
  manifestLinks,
} from "../manifests/manifest-records.ts";
import { readModelFormats } from "../manifests/model-formats.ts";
import { subjectOfTag } from "../tags/accessory-tags.ts";
import { conversionRecords } from "./conversions.store.ts";
import {
  bulkJobName,
  conversionJobName,
  mayBeImage,
  tagCleanupJobName,
  whyNoCopiesIn,
} from "./lazy-pull.core.ts";
import { findLeftoverTags } from "./outdated-tags.job.ts";

export interface ConversionRequest extends ManifestOf, Actor {
  readonly trigger: Trigger;
  /** It is one of many, and gives way to the other conversions. */
  readonly isBulk?: boolean;
}

export type RequestOutcome =
  | "queued"
  | "in-progress"
  | "converted"
  | "manifest-unknown"
  /** It is no image or is itself a copy, or its project keeps no copies. */
  | "not-convertible";

/**
 * Queues the conversion, whatever the project's setting. It leaves out models, and the job
 * finds out whether the layers of an image can be converted.
 */
export async function requestConversion(
  transaction: Transaction,
  request: ConversionRequest,
): Promise<RequestOutcome> {
  const { repository, digest, trigger, actor, nowMs } = request;
  const name = projectOf(repository);
  const [[link, outline], project, copy, origin, record] = await Promise.all([
    readBatch(transaction, [describedManifests.at(request), manifestOutlines.readable.at(digest)]),
    name === null ? null : findProject(transaction, name),
    findCopy(transaction, request),
    findOrigin(transaction, request),
    conversionRecords.get(transaction, request),
  ]);
  if (link === null || project === null) return "manifest-unknown";
  if (copy !== null) {
    await requestTagCleanup(transaction, request, project.id);
    return "converted";
  }
  const manifest = { digest, ...link };
  const isImage = !outline?.isAccessory && mayBeImage(manifest);
  if (!isImage || origin !== null || whyNoCopiesIn(project) !== null) return "not-convertible";
  const [format] = await readModelFormats(transaction, [manifest]);
  if (format !== null) return "not-convertible";
  await requestTagCleanup(transaction, request, project.id);
  // A task ends a moment after it has recorded its outcome.
  const isOpen = record !== null && (record.failure ?? record.warning) === undefined;
  const task = isOpen ? await jobTasks.get(transaction, record.task) : null;
  const kind = request.isBulk ? bulkJobName : conversionJobName;
  if (task !== null && !isFinal(task.status)) {
    const overtakes = task.status === "Pending" && task.kind === bulkJobName && !request.isBulk;
    if (!overtakes) return "in-progress";
    await stopAll(transaction, { tasks: [task], name: task.kind }, request);
  }
  // The lock conflicts with a concurrent deletion, which would leave the record behind.
  await transaction.lock([manifestLinks.key(request)]);
  const execution = await addExecution(transaction, {
    vendor: { type: kind, id: 0 },
    trigger,
    attributes: { repository, digest },
    tasks: [{ kind, parameters: { repository, digest } }],
    nowMs,
  });
  conversionRecords.put(transaction, request, { task: execution.firstTask, actor });
  return "queued";
}

/** The cleanup is a job of its own, so that an old image is not served while conversions are queued. */
async function requestTagCleanup(
  transaction: Transaction,
  { repository, digest, trigger, actor, nowMs }: ConversionRequest,
  projectId: number,
): Promise<void> {
  const parameters = { projectId, repository, digest, actor };
  const outdated = await findLeftoverTags(transaction, parameters).catch(ignoreUnreadable);
  if (!outdated?.length) return;
  await addExecution(transaction, {
    vendor: { type: tagCleanupJobName, id: 0 },
    trigger,
    attributes: { repository, digest },
    tasks: [{ kind: tagCleanupJobName, parameters }],
    nowMs,
  });
}

/** Returns false for the tags of signatures and the like, and for those of images converted elsewhere. */
export function isImageTag(tag: Tag): boolean {
  return subjectOfTag(tag) === null && !tag.endsWith(lazyTagSuffix);
}

// Queues and stops SBOM generation, on request and after a push. Each image has at most one task in
// progress.

import { type Env, err, ok } from "@sampan/env";
import type { Store, Transaction } from "@sampan/kv/txn";
import type { Digest } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";
import {
  addExecution,
  type EventConsumer,
  emitJobEvent,
  isOnFor,
  jobTasks,
  projectOf,
  readLog,
  runTransaction,
  stopAll,
  type Trigger,
} from "../../base/index.ts";
import {
  type ImageSbomRecord,
  type ManifestOf,
  manifestLinks,
  sbomRecords,
} from "../../content/index.ts";
import { isInProgress } from "../scanning/scan.core.ts";
import type { Reports, SbomScans, ScanRefusal } from "../scanning/scan-services.ts";
import { emitScanFinished } from "../scanning/scans/finished-event.store.ts";
import { sbomJobName } from "./sbom.core.ts";
import { findImageRecords, readImageRecords } from "./sbom-status.ts";

export interface SbomRequestDeps {
  readonly store: Store;
  readonly reports: Pick<Reports, "images">;
}

/** A request for an index with more images is refused, and a push of one is ignored. */
const imagesMax = 256;

export function createSbomScans(env: Env, deps: SbomRequestDeps): SbomScans {
  const { reports } = deps;
  return {
    start({ repository, digest, trigger, actor }, store = deps.store) {
      const manifest = { repository, digest };
      const name = `${repository}@${digest}`;
      const reportId = env.random.uuid();
      return runTransaction<null, ScanRefusal>(store, async (transaction) => {
        if (!(await manifestLinks.has(transaction, { repository, digest }))) {
          return err({ code: "manifest-unknown", message: `artifact ${name} not found` });
        }
        // An earlier attempt of this transaction may have committed.
        if ((await sbomRecords.get(transaction, manifest))?.reportId === reportId) return ok(null);
        const images = await imagesOf(reports, transaction, manifest);
        if (images.length === 0) {
          const expected = `an image or an index of 1 to ${imagesMax} images`;
          const message = `cannot generate an SBOM for ${name}: it is not ${expected}`;
          return err({ code: "not-scannable", message });
        }
        const previous = await readImageRecords(transaction, repository, images);
        if ([...previous.values()].some(({ status }) => isInProgress(status))) {
          const message = `an SBOM for ${name} is already being generated`;
          return err({ code: "in-progress", message });
        }
        const nowMs = env.clock.now();
        const request = { manifest, images, previous, reportId, trigger, nowMs, operator: actor };
        await queue(transaction, request, images);
        const event = { resource: "job", operation: "create", name: sbomJobName } as const;
        emitJobEvent(transaction, { actor, nowMs }, event);
        return ok(null);
      });
    },

    stop({ repository, digest, actor }, store = deps.store) {
      return runTransaction<null, ScanRefusal>(store, async (transaction) => {
        const records = await findImageRecords(transaction, { repository, digest });
        if (records.size === 0) {
          const message = `no SBOM generation was started for ${repository}@${digest}`;
          return err({ code: "no-scan", message });
        }
        const nowMs = env.clock.now();
        const tasks = [];
        for (const [image, record] of records) {
          const task =
            isInProgress(record.status) && (await jobTasks.get(transaction, record.task));
          if (!task) continue;
          tasks.push(task);
          const stopped = { ...record, status: "Stopped", endMs: nowMs } as const;
          sbomRecords.put(transaction, { repository, digest: image }, stopped);
          emitScanFinished(transaction, { repository, digest: image }, stopped);
        }
        await stopAll(transaction, { tasks, name: sbomJobName }, { actor, nowMs });
        return ok(null);
      });
    },

    async log(reader, manifest, reportId) {
      if ((await sbomRecords.get(reader, manifest))?.reportId !== reportId) return null;
      const records = [...(await findImageRecords(reader, manifest)).values()];
      return (await Promise.all(records.map(({ task }) => readLog(reader, task)))).join("");
    },
  };
}

/**
 * Generates the SBOMs of pushed images. An image that has one is skipped, so moving a tag costs
 * nothing. An SBOM is not a runnable image, so its own push starts no job.
 */
export function createSbomOnPush(env: Env, { reports }: SbomRequestDeps): EventConsumer {
  return {
    name: "sbom-on-push",
    wants: (event) => event.type === "artifact.pushed",
    async handle(transaction, events) {
      const disabled = new Set<string>();
      for (const event of events) {
        if (event.type !== "artifact.pushed") continue;
        const { repository, digest } = event;
        const name = projectOf(repository);
        if (name === null || disabled.has(name)) continue;
        if (!(await isOnFor(transaction, name, "auto_sbom_generation"))) {
          disabled.add(name);
          continue;
        }
        const manifest = { repository, digest };
        const images = await imagesOf(reports, transaction, manifest);
        if (images.length === 0) continue;
        const previous = await readImageRecords(transaction, repository, images);
        const missing = images.filter((image) => {
          const record = previous.get(image);
          return (
            record === undefined || (record.documents === null && !isInProgress(record.status))
          );
        });
        const reportId = env.random.uuid();
        const nowMs = env.clock.now();
        await queue(
          transaction,
          { manifest, images, previous, reportId, trigger: "EVENT", nowMs, operator: event.actor },
          missing,
        );
      }
    },
  };
}

/** Returns no images for an index that is too large. */
async function imagesOf(
  reports: SbomRequestDeps["reports"],
  transaction: Transaction,
  manifest: ManifestOf,
): Promise<Digest[]> {
  try {
    const images = await reports.images(transaction, manifest);
    return images.length > imagesMax ? [] : images;
  } catch (error) {
    if (error instanceof ScanError) return [];
    throw error;
  }
}

interface SbomRequest {
  readonly manifest: ManifestOf;
  /** The manifest itself, or the images of an index. */
  readonly images: readonly Digest[];
  readonly previous: ReadonlyMap<Digest, ImageSbomRecord>;
  readonly reportId: string;
  readonly trigger: Trigger;
  readonly operator: string;
  readonly nowMs: number;
}

/** Adds a task for each image in `queued`, which is a subset of the request's images. */
async function queue(
  transaction: Transaction,
  { manifest, images, previous, reportId, trigger, nowMs, operator }: SbomRequest,
  queued: readonly Digest[],
): Promise<void> {
  const { repository } = manifest;
  // The locks conflict with a concurrent deletion, which would leave the new records behind.
  const locked = new Set([manifest.digest, ...queued]);
  await transaction.lock([...locked].map((digest) => manifestLinks.key({ repository, digest })));
  if (!images.includes(manifest.digest)) {
    sbomRecords.put(transaction, manifest, { type: "index", reportId, children: images });
  }
  if (queued.length === 0) return;
  const execution = await addExecution(transaction, {
    vendor: { type: sbomJobName, id: 0 },
    trigger,
    attributes: { repository, digest: manifest.digest },
    tasks: queued.map((digest) => ({
      kind: sbomJobName,
      parameters: { repository, digest, reportId },
    })),
    nowMs,
  });
  for (const [index, digest] of queued.entries()) {
    const record: ImageSbomRecord = {
      type: "image",
      reportId,
      task: execution.firstTask + index,
      operator,
      status: "Pending",
      message: "",
      startMs: nowMs,
      endMs: null,
      documents: previous.get(digest)?.documents ?? null,
    };
    sbomRecords.put(transaction, { repository, digest }, record);
  }
}

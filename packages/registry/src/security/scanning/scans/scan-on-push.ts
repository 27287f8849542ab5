// Scans what is pushed or copied into a project that has `auto_scan`. An image that already has a result
// is not scanned again when it gets another tag. In any project, an index of scanned images gets an
// overview, an image that already runs is scanned, and so is a restored image that had a result. If a
// project with `auto_scan` also blocks, a change of its settings or of the minimums scans the images
// that it had before.

import type { Reader } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import {
  type EventConsumer,
  findProject,
  isOnFor,
  type LogEvent,
  projectOf,
} from "../../../base/index.ts";
import {
  type ImageScanRecord,
  type ManifestOf,
  manifestOutlines,
  runningTotals,
  scanRecords,
} from "../../../content/index.ts";
import { indexesOf } from "../../vulnerability-policy/exemptions.ts";
import { queueFirstScans } from "./scan-all.job.ts";
import { type QueueDeps, queueScan, summarizeIndex } from "./scan-queue.ts";
import { isUnfinished } from "./scan-status.ts";

/** The summaries of further indexes that list a pushed image are updated by their next scan. */
const indexesMax = 8;

export function createScanOnPush(deps: QueueDeps): EventConsumer {
  return {
    name: "scan-on-push",
    wants: (event) => event.type === "artifact.pushed" || changesSettings(event),
    async handle(transaction, events) {
      const enabled = new Map<RepositoryName, boolean>();
      for (const event of events) {
        if (event.type !== "artifact.pushed") {
          const project = event.type === "project.updated" ? event.project : null;
          await queueFirstScans(transaction, project, deps.env.clock.now());
          continue;
        }
        const { repository, digest } = event;
        const isEnabled = enabled.get(repository) ?? (await scansOnPush(transaction, repository));
        enabled.set(repository, isEnabled);
        const isWanted = isEnabled || event.restored?.wasScanned === true;
        if (!isWanted && !(await runningTotals.has(transaction, digest))) {
          const index = { repository, digest };
          if (await hasScannedChild(transaction, index))
            await summarizeIndex(deps, transaction, index);
          continue;
        }
        // A refusal needs no report: the artifact is no image, or was deleted since.
        const request = { repository, digest, trigger: "EVENT", operator: event.actor } as const;
        await queueScan(deps, transaction, request, isScanned);
        // In a proxy cache project an index arrives before its images, and its summary must cover them.
        for (const index of (await indexesOf(transaction, request)).slice(0, indexesMax)) {
          await queueScan(deps, transaction, { ...request, digest: index }, isScanned);
        }
      }
    },
  };
}

function changesSettings(event: LogEvent): boolean {
  if (event.type !== "managed") return event.type === "project.updated";
  return event.resource === "system-policy" && event.name.startsWith("minimums:");
}

function isScanned(record: ImageScanRecord | null): boolean {
  return record?.status === "Success" || isUnfinished(record);
}

async function scansOnPush(reader: Reader, repository: RepositoryName): Promise<boolean> {
  const name = projectOf(repository);
  if (name === null) return false;
  const [isOn, project] = await Promise.all([
    isOnFor(reader, name, "auto_scan"),
    findProject(reader, name),
  ]);
  // In a proxy cache an image arrives with its first pull, so no user can scan it in advance.
  return isOn || (project?.registryId !== undefined && isOnFor(reader, name, "prevent_vul"));
}

async function hasScannedChild(
  reader: Reader,
  { repository, digest }: ManifestOf,
): Promise<boolean> {
  const children = (await manifestOutlines.readable.get(reader, digest))?.children ?? [];
  if (children.length === 0) return false;
  const records = await scanRecords.getMany(
    reader,
    children.map((it) => ({ repository, digest: it })),
  );
  return records.some((record) => record !== null);
}

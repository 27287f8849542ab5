// The job that scans one image. Each layer's index is committed as soon as it exists, so a run that
// follows a kill reads only the remaining layers. Every write checks that the record still belongs
// to this request, so a run that was stopped or superseded changes nothing.

import { errorMessage, IoError, ok } from "@sampan/env";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import { ScanError } from "@sampan/scanner/model";
import {
  type Attributes,
  type JobContext,
  type JobKind,
  JobPostponed,
  projectOf,
  runTransaction,
  withSnapshot,
} from "../../../base/index.ts";
import {
  encodeCompressed,
  externalFindings,
  type ImageScanRecord,
  layerLists,
  type ManifestOf,
  scanRecords,
  statManifest,
} from "../../../content/index.ts";
import { gapsOf, reasonsAt } from "../coverage/gaps.core.ts";
import { matchedRevision } from "../matching/matched-revision.store.ts";
import { findAncestors, mergeIndexSummaries } from "../reports/index-summaries.ts";
import { isInProgress, summarize } from "../scan.core.ts";
import { type BuiltInDeps, type Scanned, scanWithBuiltIn } from "./built-in-scan.ts";
import { emitScanFinished } from "./finished-event.store.ts";
import { imageScan, type QueueDeps, summarizeIndex } from "./scan-queue.ts";
import { resumeWaiting, waitForAdvisories } from "./waiting-scan.ts";

export type ScanJobDeps = BuiltInDeps & QueueDeps;

const messageCharsMax = 1_000;

export function createScanJob(deps: ScanJobDeps): JobKind {
  return {
    name: imageScan,
    effects: "none",
    runsMax: 4,
    // A failed scan is not retried: its usual cause is the image, and the user is waiting for it.
    hasLongSteps: true,
    triesMax: 1,
    kept: 1,
    async run(context, parameters, signal) {
      const manifest = {
        repository: parameters["repository"] as RepositoryName,
        digest: parameters["digest"] as Digest,
      };
      await scanImage(deps, {
        manifest,
        reportId: parameters["report_id"],
        parameters,
        context,
        signal,
      });
      // The manifest itself may be an index, or an earlier run may have been killed at this point.
      const ancestors = await withSnapshot(deps.store, (it) => findAncestors(it, manifest));
      await mergeIndexSummaries(deps.store, deps.reports, [manifest, ...ancestors]);
      for (const index of ancestors) {
        await runTransaction<null, never>(deps.store, async (transaction) => {
          const record = await scanRecords.get(transaction, index);
          const isCovered = record?.type === "index" && record.children.includes(manifest.digest);
          if (!isCovered) await summarizeIndex(deps, transaction, index);
          return ok(null);
        });
      }
    },
  };
}

interface Run {
  readonly manifest: ManifestOf;
  readonly reportId: unknown;
  readonly parameters: Attributes;
  readonly context: JobContext;
  readonly signal: AbortSignal;
}

async function scanImage(deps: ScanJobDeps, run: Run): Promise<void> {
  const { clock } = deps.env;
  const { context, signal } = run;
  if (!(await updateRecord(deps, run, { status: "Running" }))) return;
  try {
    const { result, write } = await scanWithProjectScanner(deps, run);
    const change = { status: "Success", endMs: clock.now(), result } as const;
    if (!(await updateRecord(deps, run, change, write))) return;
    const { total, fixable } = result.summary;
    for (const reason of reasonsAt(gapsOf(result.summary), clock.now())) {
      context.log.warn(`not covered: ${reason}`);
    }
    context.log.info(`found ${total} vulnerabilities, ${fixable} of them fixable`);
  } catch (error) {
    // After an abort the task is either stopped or run again, and the record follows the task.
    if (!signal.aborted && !(error instanceof JobPostponed)) {
      const message = errorMessage(error).slice(0, messageCharsMax);
      await updateRecord(deps, run, { status: "Error", message, endMs: clock.now() });
    }
    throw error;
  }
}

/** Returns false, and writes nothing, if the run's request is no longer in progress. */
async function updateRecord(
  { store }: ScanJobDeps,
  { manifest, reportId }: Run,
  change: Partial<ImageScanRecord>,
  write?: Scanned["write"],
): Promise<boolean> {
  const updated = await runTransaction<boolean, never>(store, async (transaction, attempt) => {
    if (attempt.isRetry && write)
      await transaction.lock([matchedRevision.key(null)], { hot: true });
    const record = await scanRecords.get(transaction, manifest);
    if (record?.type !== "image" || record.reportId !== reportId) return ok(false);
    if (!isInProgress(record.status))
      return ok(attempt.mayBeDone && record.status === change.status);
    scanRecords.put(transaction, manifest, { ...record, ...change });
    emitScanFinished(transaction, manifest, { ...record, ...change });
    await write?.(transaction);
    return ok(true);
  });
  if (updated.ok) return updated.value;
  throw new IoError("io", `cannot store the state of the scan: ${updated.error.code}`);
}

async function scanWithProjectScanner(deps: ScanJobDeps, run: Run): Promise<Scanned> {
  const { manifest, context, signal } = run;
  const { repository, digest } = manifest;
  const project = projectOf(repository);
  const { stat, selected } = await withSnapshot(deps.store, async (reader) => ({
    stat: await statManifest(reader, repository, { type: "digest", digest }),
    selected: project === null ? null : await deps.selectScanner(reader, project),
  }));
  if (stat === null || selected === null) throw new ScanError("the artifact has been deleted");
  if (!selected.ok) throw new ScanError(selected.error);
  if (selected.value === null && deps.advisories) await resumeWaiting(deps.advisories, run);
  context.log.info(`scanning ${repository}@${digest}`);
  if (selected.value === null) {
    return scanWithBuiltIn(deps, manifest, {
      signal,
      log: (line) => context.log.info(line),
      waitFor: (loader, needed) => waitForAdvisories(loader, needed, run),
    });
  }

  const image = { ...manifest, mediaType: stat.mediaType };
  const { scanner, findings } = await selected.value.scan(image, context, signal);
  const value = await encodeCompressed({ findings }, "the scanner's report");
  const summary = summarize(findings, []);
  return {
    result: { scanner, summary, feedRevision: null, generatedMs: deps.env.clock.now() },
    async write(transaction) {
      transaction.put(externalFindings.key(manifest), value); // tidy: compressed beforehand
      layerLists.delete(transaction, manifest);
    },
  };
}

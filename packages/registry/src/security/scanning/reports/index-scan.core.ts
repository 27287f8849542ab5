// Aggregates the scans of an index's images. Unlike in Harbor, an index succeeds only if all of its
// images do, so that a platform that failed cannot hide behind one that is clean.

import type { Severity } from "@sampan/scanner/model";
import { severities, severityRank } from "@sampan/scanner/model";
import type {
  MergedSummary,
  ReportedFinding,
  Scan,
  ScanResult,
  ScanStatus,
  ScanSummary,
} from "../../../content/index.ts";
import { gapsOf, storeGaps } from "../coverage/gaps.core.ts";
import { isInProgress } from "../scan.core.ts";

export type ImageScan = Omit<Scan, "children">;

/** Returns the results of all images, or null if one has none. */
export function resultsOf(images: readonly (ImageScan | null)[]): ScanResult[] | null {
  const results = images.flatMap((image) => image?.result ?? []);
  return results.length === images.length ? results : null;
}

/** Returns a text that changes whenever one of the results does. */
export function basisOf(results: readonly ScanResult[]): string {
  return results.map(({ generatedMs, feedRevision }) => `${generatedMs}/${feedRevision}`).join();
}

/** Findings of different images are the same if these are equal, as in Harbor. */
export function findingKey({ id, package: { name, version } }: ReportedFinding): string {
  return `${id}\0${name}\0${version}`;
}

/** Images of different distributions may rate the same finding differently. */
export function worseOf(a: ReportedFinding, b: ReportedFinding): ReportedFinding {
  return severityRank(b.severity) > severityRank(a.severity) ? b : a;
}

/** The first of these that an image has is the status of the index. */
const statusOrder: readonly ScanStatus[] = ["Running", "Pending", "Error", "Stopped"];

/** Returns null if an image has no scan, because it was deleted since. */
export function aggregateScans(
  index: { readonly reportId: string; readonly merged: MergedSummary | null },
  scans: readonly (ImageScan | null)[],
): ImageScan | null {
  const images = scans.flatMap((scan) => scan ?? []);
  if (images.length === 0 || images.length < scans.length) return null;
  const status = statusOrder.find((each) => images.some((it) => it.status === each)) ?? "Success";
  const results = resultsOf(images);
  return {
    reportId: index.reportId,
    status,
    message: status === "Error" ? (images.find((it) => it.status === status)?.message ?? "") : "",
    startMs: Math.min(...images.map(({ startMs }) => startMs)),
    endMs: isInProgress(status) ? null : Math.max(...images.map(({ endMs }) => endMs ?? 0)),
    result: results === null ? null : aggregateResults(results, index.merged),
  };
}

function aggregateResults(
  results: readonly ScanResult[],
  merged: MergedSummary | null,
): ScanResult {
  const newest = results.reduce((a, b) => (b.generatedMs > a.generatedMs ? b : a));
  const summary =
    merged?.basis === basisOf(results)
      ? merged.summary
      : highestCounts(results.map((result) => result.summary));
  return { ...newest, summary };
}

/** A lower bound of the merged summary with the same severity, used until that is stored. */
function highestCounts(summaries: readonly ScanSummary[]): ScanSummary {
  const counts: Partial<Record<Severity, number>> = {};
  let total = 0;
  for (const severity of severities) {
    const count = Math.max(...summaries.map((summary) => summary.counts[severity] ?? 0));
    if (count > 0) counts[severity] = count;
    total += count;
  }
  const fixable = Math.max(...summaries.map((summary) => summary.fixable));
  return { total, fixable, counts, ...storeGaps(summaries.flatMap(gapsOf)) };
}

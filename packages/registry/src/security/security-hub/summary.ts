// Computes the security summary in one walk. The totals come from the scan records, and findings are
// read only for the dangerous CVEs.

import { type Severity, severityRank } from "@sampan/scanner/model";
import type { ApiDangerousCve } from "../../base/index.ts";
import type { ScannedImage } from "../scanning/scan-services.ts";
import { type HubFinding, scoreOf } from "./excerpts.ts";
import { findingsOf, type ScanSource, scannedImages } from "./scanned-images.ts";

export interface Summary {
  readonly scanned: number;
  readonly notCovered: number;
  readonly total: number;
  readonly fixable: number;
  readonly counts: Readonly<Partial<Record<string, number>>>;
  /** The images with the most findings of the highest severities. */
  readonly images: readonly ScannedImage[];
  /** The CVEs with the highest scores. Each is listed once, with one of its packages. */
  readonly cves: readonly ApiDangerousCve[];
}

/** The length of both lists, as in Harbor. */
const dangerousMax = 5;
const ranked: readonly Severity[] = ["Critical", "High", "Medium", "Low"];

export async function summarizeAll(
  source: ScanSource,
  withCves: boolean,
  signal: AbortSignal,
): Promise<Summary> {
  const sums = { scanned: 0, notCovered: 0, total: 0, fixable: 0 };
  const counts: Partial<Record<string, number>> = {};
  const images: ScannedImage[] = [];
  const cves: HubFinding[] = [];
  // Images share groups of findings, and a group that was ranked once changes nothing the second time.
  const seen = new WeakSet<readonly HubFinding[]>();
  for await (const image of scannedImages(source, null)) {
    signal.throwIfAborted();
    const { summary } = image.scan.result;
    sums.scanned += 1;
    sums.notCovered += summary.notCovered.length > 0 ? 1 : 0;
    sums.total += summary.total;
    sums.fixable += summary.fixable;
    for (const [severity, count] of Object.entries(summary.counts)) {
      counts[severity] = (counts[severity] ?? 0) + count;
    }
    if (ranked.some((severity) => countOf(image, severity) > 0)) insert(images, image, byCounts);
    if (!withCves || summary.total === 0) continue;
    for (const group of await findingsOf(source, image)) {
      if (seen.has(group)) continue;
      seen.add(group);
      rankCves(cves, group);
    }
  }
  return { ...sums, counts, images, cves: cves.map(apiCve) };
}

/** `group` has findings of one score. */
function rankCves(top: HubFinding[], group: readonly HubFinding[]): void {
  if (scoreOf(group[0]) < Math.max(scoreOf(top[dangerousMax - 1]), 0)) return;
  for (const finding of group) {
    const rival = top.find(({ id }) => id === finding.id) ?? top[dangerousMax - 1];
    if (rival !== undefined && byScore(rival, finding) <= 0) continue;
    if (rival !== undefined) top.splice(top.indexOf(rival), 1);
    insert(top, finding, byScore);
  }
}

function apiCve(finding: HubFinding): ApiDangerousCve {
  return {
    cve_id: finding.id,
    severity: finding.severity,
    cvss_score_v3: scoreOf(finding),
    desc: finding.summary,
    package: finding.package.name,
    version: finding.package.version,
  };
}

export function countOf(image: ScannedImage, severity: Severity): number {
  return image.scan.result.summary.counts[severity] ?? 0;
}

function insert<Item>(top: Item[], item: Item, order: (a: Item, b: Item) => number): void {
  const last = top[dangerousMax - 1];
  if (last !== undefined && order(last, item) <= 0) return;
  top.push(item);
  top.sort(order).splice(dangerousMax);
}

function byCounts(a: ScannedImage, b: ScannedImage): number {
  const severity = ranked.find((each) => countOf(a, each) !== countOf(b, each));
  return severity === undefined ? 0 : countOf(b, severity) - countOf(a, severity);
}

function byScore(a: HubFinding, b: HubFinding): number {
  return scoreOf(b) - scoreOf(a) || severityRank(b.severity) - severityRank(a.severity);
}

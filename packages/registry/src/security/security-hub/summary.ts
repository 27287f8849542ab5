// Computes the security summary in one walk. The totals come from the scan records, and reports are
// read only for the dangerous CVEs.

import { type Severity, severityRank } from "@sampan/scanner/model";
import type { ApiDangerousCve } from "../../base/index.ts";
import type { ScannedImage } from "../scanning/scan-services.ts";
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
  const cves: ApiDangerousCve[] = [];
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
    for (const finding of await findingsOf(source, image)) {
      const lowest = cves[dangerousMax - 1]?.cvss_score_v3 ?? 0;
      if (finding.cvss === null || finding.cvss.score < lowest) continue;
      const cve = {
        cve_id: finding.id,
        severity: finding.severity,
        cvss_score_v3: finding.cvss.score,
        desc: finding.summary,
        package: finding.package.name,
        version: finding.package.version,
      };
      const same = cves.find(({ cve_id }) => cve_id === cve.cve_id);
      if (same !== undefined && byScore(same, cve) <= 0) continue;
      if (same !== undefined) cves.splice(cves.indexOf(same), 1);
      insert(cves, cve, byScore);
    }
  }
  return { ...sums, counts, images, cves };
}

export function countOf(image: ScannedImage, severity: Severity): number {
  return image.scan.result.summary.counts[severity] ?? 0;
}

function insert<Item>(top: Item[], item: Item, order: (a: Item, b: Item) => number): void {
  top.push(item);
  top.sort(order).splice(dangerousMax);
}

function byCounts(a: ScannedImage, b: ScannedImage): number {
  const differences = ranked.map((severity) => countOf(b, severity) - countOf(a, severity));
  return differences.find((difference) => difference !== 0) ?? 0;
}

function byScore(a: ApiDangerousCve, b: ApiDangerousCve): number {
  const rankOf = ({ severity }: ApiDangerousCve) => severityRank(severity as Severity);
  return b.cvss_score_v3 - a.cvss_score_v3 || rankOf(b) - rankOf(a);
}

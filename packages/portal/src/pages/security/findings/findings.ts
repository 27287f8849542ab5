// Interprets scan summaries, and filters and sorts the findings of a report.

import type { ApiArtifact, ApiReportItem, ApiScanSummary } from "@sampan/registry/schema";

/** From the most severe to the least. `Unknown` means that the advisory has no rating. */
export const findingSeverities = [
  "Critical",
  "High",
  "Medium",
  "Low",
  "Negligible",
  "Unknown",
] as const;
export type FindingSeverity = (typeof findingSeverities)[number];
export type SeverityCounts = Readonly<Record<string, number | undefined>>;

/** External scanners may also report `None`, which counts as negligible. */
export function findingSeverityOf(name: string): FindingSeverity {
  if (name === "None") return "Negligible";
  return findingSeverities.find((severity) => severity === name) ?? "Unknown";
}

/** Returns the severities that have findings, the most severe first. */
export function nonZeroCounts(counts: SeverityCounts): [FindingSeverity, number][] {
  const totals = new Map<FindingSeverity, number>(findingSeverities.map((name) => [name, 0]));
  for (const [name, count = 0] of Object.entries(counts)) {
    const severity = findingSeverityOf(name);
    totals.set(severity, (totals.get(severity) ?? 0) + count);
  }
  return [...totals].filter(([, count]) => count > 0);
}

export function scanOf(artifact: ApiArtifact): ApiScanSummary | undefined {
  return Object.values(artifact.scan_overview ?? {})[0];
}

/** Returns true only if the latest scan succeeded, checked everything and found nothing. */
export function isClean(scan: ApiScanSummary): boolean {
  return (
    scan.scan_status === "Success" && scan.summary?.total === 0 && scan.coverage?.covered !== false
  );
}

export function scoreOf({ preferred_cvss: cvss }: ApiReportItem): number | null {
  return cvss.score_v3 ?? cvss.score_v2;
}

export interface FindingSelection {
  readonly search: string;
  readonly severity: string;
  readonly isFixableOnly: boolean;
  /** `id`, `severity`, `score` or `package`, with `-` in front for descending order. */
  readonly sort: string;
}

export const compareText: (a: string, b: string) => number = new Intl.Collator("en", {
  numeric: true,
}).compare;

function compareBy(field: string, a: ApiReportItem, b: ApiReportItem): number {
  const byScore = (scoreOf(a) ?? -1) - (scoreOf(b) ?? -1);
  if (field === "score") return byScore;
  if (field === "id" || field === "package") return compareText(a[field], b[field]);
  const mildness = (item: ApiReportItem): number =>
    findingSeverities.indexOf(findingSeverityOf(item.severity));
  return mildness(b) - mildness(a) || byScore;
}

export function selectFindings(
  findings: readonly ApiReportItem[],
  { search, severity, isFixableOnly, sort }: FindingSelection,
): ApiReportItem[] {
  const wanted = search.trim().toLowerCase();
  const direction = sort.startsWith("-") ? -1 : 1;
  const field = sort.replace(/^-/, "");
  return findings
    .filter((item) => severity === "" || findingSeverityOf(item.severity) === severity)
    .filter((item) => !isFixableOnly || item.fix_version !== "")
    .filter((item) =>
      [item.id, item.package, item.description, ...item.aliases].some((text) =>
        text.toLowerCase().includes(wanted),
      ),
    )
    .sort((a, b) => direction * compareBy(field, a, b));
}

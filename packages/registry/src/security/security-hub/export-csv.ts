// Formats findings as CSV (RFC 4180), with Harbor's columns.

import { harborCsvLine } from "../../base/index.ts";
import type { ReportedFinding } from "../../content/index.ts";

export const csvHeader = harborCsvLine([
  "Repository",
  "Artifact Digest",
  "CVE",
  "Package",
  "Current Version",
  "Fixed in version",
  "Severity",
  "CWE Ids",
  "Additional Data",
  "Scanner",
]);

export function findingLine(
  image: { readonly repository: string; readonly digest: string; readonly scanner: string },
  finding: ReportedFinding,
): string {
  const { cvss } = finding;
  // Harbor exports Trivy's vendor attributes here, and scripts read the score from this path.
  const score = cvss === null ? null : { nvd: { V3Score: cvss.score, V3Vector: cvss.vector } };
  return harborCsvLine([
    image.repository,
    image.digest,
    finding.id,
    finding.package.name,
    finding.package.version,
    finding.fixedVersion ?? "",
    finding.severity,
    finding.cweIds.join(","),
    JSON.stringify({ CVSS: score }),
    image.scanner,
  ]);
}

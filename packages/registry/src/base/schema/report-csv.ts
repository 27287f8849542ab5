// Formats vulnerability reports as CSV (RFC 4180). The command line and the portal share this.

import { csvLine } from "./csv.ts";
import type { ApiReport, ApiReportItem } from "./scan.ts";

export interface ExportedReport {
  readonly repository: string;
  readonly digest: string;
  readonly report: Pick<ApiReport, "vulnerabilities"> & Partial<Pick<ApiReport, "coverage">>;
}

const columns: Record<
  string,
  (item: Partial<ApiReportItem>) => string | number | null | undefined
> = {
  CVE: (item) => item.id,
  Package: (item) => item.package,
  "Current Version": (item) => item.version,
  "Fixed in version": (item) => item.fix_version,
  Severity: (item) => item.severity,
  CVSS: (item) => item.preferred_cvss?.score_v3 ?? item.preferred_cvss?.score_v2,
  "CWE Ids": (item) => item.cwe_ids?.join(","),
  Aliases: (item) => item.aliases?.join(","),
  Path: (item) => item.package_path,
  Exemption: (item) => item.exemption,
  "Exempt until": (item) => item.exemption_end_time,
  Justification: (item) => item.justification,
  Description: (item) => item.description,
};

/** Each gap in the scan is a row too, so that an unchecked image does not look clean. */
export function reportCsv(images: readonly ExportedReport[]): string {
  const rows = images.flatMap(({ repository, digest, report }) => {
    const gaps = (report.coverage?.reasons ?? []).map((description) => ({
      severity: "Not covered",
      description,
    }));
    return [...gaps, ...report.vulnerabilities].map((item: Partial<ApiReportItem>) => [
      repository,
      item.artifact_digests?.join(" ") || digest,
      ...Object.values(columns).map((cellOf) => String(cellOf(item) ?? "")),
    ]);
  });
  const header = ["Repository", "Artifact Digest", ...Object.keys(columns)];
  return [header, ...rows].map(csvLine).join("");
}

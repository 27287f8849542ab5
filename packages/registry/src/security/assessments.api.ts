// Adds the scan overview, the signatures and the SBOM overview to the artifacts of the management API.

import type { ReadAssessments } from "../content/index.ts";
import { sbomOverviews } from "./sbom/sbom-overview.api.ts";
import { apiScanSummary } from "./scanning/reports/scan-overview.api.ts";
import { readScans } from "./scanning/scans/scan-status.ts";
import { apiSignatures } from "./signing/artifact-signatures.api.ts";
import type { Verdicts } from "./signing/verdicts.ts";

export function createAssessmentReader(verdicts: Verdicts): ReadAssessments {
  return async ({ reader, reportType, nowMs }, sources, options) => {
    const [first] = sources;
    if (first === undefined) return [];
    const { repository, projectId } = first;
    const digests = sources.map(({ digest }) => digest);
    const withIndexes = options.with_index_signature ?? false;
    const [scans, sboms, signed] = await Promise.all([
      options.with_scan_overview ? readScans(reader, repository, digests) : [],
      options.with_sbom_overview ? sbomOverviews(reader, repository, digests) : [],
      options.with_signature
        ? apiSignatures({ reader, verdicts }, projectId, sources, { withIndexes })
        : [],
    ]);
    return digests.map((_, index) => {
      const [scan, sbom, signatures] = [scans[index], sboms[index], signed[index]];
      const overview = scan && reportType !== null && { [reportType]: apiScanSummary(scan, nowMs) };
      const fields = {
        ...(overview && { scan_overview: overview }),
        ...(signatures && { signatures }),
        ...(sbom && { sbom_overview: sbom }),
      };
      return { isScanned: Boolean(scan), fields };
    });
  };
}

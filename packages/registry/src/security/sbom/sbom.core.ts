// The state of SBOM generation for an index.

import type { Generation, ScanStatus } from "../../content/index.ts";

/** The name of the job queue and the vendor type, as in Harbor. */
export const sbomJobName = "SBOM";

/** An index has the first of these statuses that one of its images has. */
const statusOrder: readonly ScanStatus[] = ["Running", "Pending", "Error", "Stopped", "Success"];

export function combine(reportId: string, images: readonly Generation[]): Generation | null {
  const [deciding] = images.toSorted(
    (a, b) => statusOrder.indexOf(a.status) - statusOrder.indexOf(b.status),
  );
  if (deciding === undefined) return null;
  return {
    reportId,
    status: deciding.status,
    message: deciding.message,
    startMs: Math.min(...images.map(({ startMs }) => startMs)),
    endMs: deciding.endMs === null ? null : Math.max(...images.map(({ endMs }) => endMs ?? 0)),
    documents: null,
  };
}

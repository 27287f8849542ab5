// Renders scans as the `scan_overview` of artifacts.

import type { Gap } from "@sampan/scanner/coverage";
import { type ApiScanSummary, isoTime } from "../../../base/index.ts";
import type { Scan } from "../../../content/index.ts";
import { gapsOf, reasonsAt } from "../coverage/gaps.core.ts";
import { isInProgress, severityOf } from "../scan.core.ts";

export function apiCoverage(
  gaps: readonly Gap[],
  nowMs: number,
): NonNullable<ApiScanSummary["coverage"]> {
  const reasons = reasonsAt(gaps, nowMs);
  return { covered: reasons.length === 0, reasons };
}

export function apiScanSummary(scan: Scan, nowMs: number): ApiScanSummary {
  const { reportId, status, message, startMs, endMs, result } = scan;
  const state: ApiScanSummary = {
    report_id: reportId,
    scan_status: status,
    ...(message === "" ? {} : { error: message }),
    start_time: isoTime(startMs),
    ...(endMs === null ? {} : { end_time: isoTime(endMs) }),
    duration: endMs === null ? 0 : Math.max(0, Math.round((endMs - startMs) / 1_000)),
    complete_percent: isInProgress(status) ? 0 : 100,
  };
  if (result === null) return state;
  const { total, fixable, counts } = result.summary;
  return {
    ...state,
    severity: severityOf(result.summary, nowMs),
    summary: { total, fixable, summary: counts },
    coverage: apiCoverage(gapsOf(result.summary), nowMs),
    scanner: result.scanner,
  };
}

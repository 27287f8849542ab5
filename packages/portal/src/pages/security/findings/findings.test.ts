import assert from "node:assert/strict";
import { test } from "node:test";
import type { ApiReportItem, ApiScanSummary } from "@sampan/registry/schema";
import { type FindingSelection, isClean, nonZeroCounts, selectFindings } from "./findings.ts";

function finding(id: string, severity: string, score: number | null, fix = ""): ApiReportItem {
  return {
    id,
    severity,
    package: "zlib",
    version: "1",
    fix_version: fix,
    description: "",
    links: [],
    artifact_digests: [],
    cwe_ids: [],
    aliases: [`GHSA-${severity}`],
    preferred_cvss: { score_v3: score, score_v2: null, vector_v3: "", vector_v2: "" },
  };
}

test("findings are filtered, and sorted by severity, score or number", () => {
  const all = [
    finding("CVE-10", "Unknown", null),
    finding("CVE-9", "High", 7.1, "2"),
    finding("CVE-11", "High", 8.8),
    finding("CVE-12", "Critical", null),
  ];
  const ids = (selection: Partial<FindingSelection>): string[] =>
    selectFindings(all, {
      search: "",
      severity: "",
      isFixableOnly: false,
      sort: "-severity",
      ...selection,
    }).map(({ id }) => id);
  assert.deepEqual(ids({}), ["CVE-12", "CVE-11", "CVE-9", "CVE-10"]);
  assert.deepEqual(ids({ sort: "id" }), ["CVE-9", "CVE-10", "CVE-11", "CVE-12"]);
  assert.deepEqual(ids({ sort: "score", severity: "High" }), ["CVE-9", "CVE-11"]);
  assert.deepEqual(ids({ isFixableOnly: true }), ["CVE-9"]);
  assert.deepEqual(ids({ search: " ghsa-critical " }), ["CVE-12"]);
});

test("no finding is lost from the counts, whatever its severity is called", () => {
  assert.deepEqual(nonZeroCounts({ None: 1, Negligible: 2, Odd: 4, High: 0, Critical: 5 }), [
    ["Critical", 5],
    ["Negligible", 3],
    ["Unknown", 4],
  ]);
});

test("an image is not clean if it is not covered or its latest scan failed", () => {
  const scan: ApiScanSummary = {
    report_id: "1",
    scan_status: "Success",
    start_time: "",
    duration: 0,
    complete_percent: 100,
    summary: { total: 0, fixable: 0, summary: {} },
    coverage: { covered: true, reasons: [] },
  };
  assert.equal(isClean(scan), true);
  assert.equal(isClean({ ...scan, coverage: { covered: false, reasons: ["Fedora"] } }), false);
  assert.equal(isClean({ ...scan, scan_status: "Error" }), false);
});

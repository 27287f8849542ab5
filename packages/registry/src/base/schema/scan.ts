// Scan summaries, vulnerability reports and the progress of a scan of all artifacts.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

/** The keys of `scan_overview` and of the vulnerabilities addition. The first is the default. */
export const reportMediaTypes = [
  "application/vnd.security.vulnerability.report; version=1.1",
  "application/vnd.scanner.adapter.vuln.report.harbor+json; version=1.0",
] as const;

const text = { type: "string" } as const;
const texts = { type: "array", items: text } as const;
const counts = { type: "object", additionalProperties: { type: "integer" } } as const;

export const scanTypeSchema = {
  type: "object",
  properties: { scan_type: { type: "string", enum: ["vulnerability", "sbom"] } },
} as const;
export type ApiScanType = XStatic<typeof scanTypeSchema>;

const scannerInfo = {
  type: "object",
  required: ["name", "vendor", "version"],
  properties: { name: text, vendor: text, version: text },
} as const;

/** Not in Harbor. If `covered` is false, `reasons` says what was not checked. */
const coverage = {
  type: "object",
  required: ["covered", "reasons"],
  properties: { covered: { type: "boolean" }, reasons: texts },
} as const;

export const scanSummarySchema = {
  type: "object",
  required: ["report_id", "scan_status", "start_time", "duration", "complete_percent"],
  properties: {
    report_id: text,
    /** `Pending`, `Running`, `Success`, `Error` or `Stopped`. */
    scan_status: text,
    /** Not in Harbor: why the scan failed. */
    error: text,
    /** This and `summary`, `coverage` and `scanner` describe the last successful scan, if any. */
    severity: text,
    summary: {
      type: "object",
      required: ["total", "fixable", "summary"],
      properties: { total: { type: "integer" }, fixable: { type: "integer" }, summary: counts },
    },
    coverage,
    scanner: scannerInfo,
    /** Seconds. */
    duration: { type: "integer" },
    start_time: time,
    end_time: time,
    complete_percent: { type: "integer" },
  },
} as const;
export type ApiScanSummary = XStatic<typeof scanSummarySchema>;

/** Has one entry, whose key is one of `reportMediaTypes`. */
export const scanOverviewSchema = {
  type: "object",
  additionalProperties: scanSummarySchema,
} as const;

const score = { type: ["number", "null"] } as const;

export const reportItemSchema = {
  type: "object",
  required: [
    "id",
    "package",
    "version",
    "fix_version",
    "severity",
    "description",
    "links",
    "artifact_digests",
    "preferred_cvss",
    "cwe_ids",
    "aliases",
  ],
  properties: {
    id: text,
    package: text,
    version: text,
    /** Empty if there is no fix. */
    fix_version: text,
    severity: text,
    description: text,
    links: texts,
    /** The images that have the finding. */
    artifact_digests: texts,
    /** Harbor has no field for CVSS 4.0, so such a score and vector are in the v3 fields. */
    preferred_cvss: {
      type: "object",
      required: ["score_v3", "score_v2", "vector_v3", "vector_v2"],
      properties: { score_v3: score, score_v2: score, vector_v3: text, vector_v2: text },
    },
    cwe_ids: texts,
    /** These two are always empty. */
    status: text,
    vendor_attributes: { type: "null" },
    // The remaining fields are not in Harbor.
    aliases: texts,
    /** The digest of the layer that added the package. */
    layer: text,
    package_type: text,
    /** The file that lists the package. */
    package_path: text,
    published_time: time,
    /** The record of another source that the severity was taken from. */
    rated_by: text,
    /** `allowlisted`, `kernel_headers`, or the VEX status `not_affected` or `fixed`. It blocks no pull. */
    exemption: text,
    /** The justification of the VEX statement, or the reason of the allowlist entry. */
    justification: text,
    /** When the allowlist entry or its list expires. */
    exemption_end_time: time,
  },
} as const;
export type ApiReportItem = XStatic<typeof reportItemSchema>;

/** Not in Harbor: what the built-in scanner compared with advisories. */
const examined = {
  type: "object",
  required: ["parts", "notes"],
  properties: {
    /** Each release or ecosystem, such as `Debian:12` or `npm`, with its number of packages. */
    parts: {
      type: "array",
      items: {
        type: "object",
        required: ["name", "packages"],
        properties: { name: text, packages: { type: "integer" } },
      },
    },
    /** Standing limits of the sources. They do not keep an image from being clean. */
    notes: texts,
    /** The image's distribution, if its advisories have no severity ratings. */
    unrated_distribution: text,
  },
} as const;

export const reportSchema = {
  type: "object",
  required: ["generated_at", "scanner", "severity", "vulnerabilities", "coverage", "warnings"],
  properties: {
    generated_at: time,
    scanner: scannerInfo,
    severity: text,
    /** The most severe first. */
    vulnerabilities: { type: "array", items: reportItemSchema },
    coverage,
    examined,
    /** Not in Harbor: the files that the scanner skipped, each with the reason. */
    warnings: texts,
  },
} as const;
export type ApiReport = XStatic<typeof reportSchema>;

/** Has one entry, whose key is one of `reportMediaTypes`, or none if there is no report. */
export const reportsSchema = { type: "object", additionalProperties: reportSchema } as const;

export const scanAllStatsSchema = {
  type: "object",
  required: ["total", "completed", "ongoing"],
  properties: {
    /** The images found so far. */
    total: { type: "integer" },
    completed: { type: "integer" },
    /** The images by scan status. */
    metrics: counts,
    ongoing: { type: "boolean" },
    trigger: { type: "string", enum: ["Manual", "Schedule", "Event"] },
  },
} as const;
export type ApiScanAllStats = XStatic<typeof scanAllStatsSchema>;

export const scanAllScheduleSchema = {
  type: "object",
  required: ["id", "schedule"],
  properties: {
    id: { type: "integer" },
    status: text,
    schedule: {
      type: "object",
      required: ["type", "cron"],
      properties: { type: text, cron: text, next_scheduled_time: time },
    },
    creation_time: time,
    update_time: time,
  },
} as const;
export type ApiScanAllSchedule = XStatic<typeof scanAllScheduleSchema>;

// The security summary, the vulnerability search, affected images, the package search and the CSV export.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";
import { runningSchema } from "./running.ts";

const text = { type: "string" } as const;
const integer = { type: "integer" } as const;
const texts = { type: "array", items: text } as const;

const dangerousCveSchema = {
  type: "object",
  required: ["cve_id", "severity", "cvss_score_v3", "desc", "package", "version"],
  properties: {
    cve_id: text,
    severity: text,
    cvss_score_v3: { type: "number" },
    desc: text,
    package: text,
    version: text,
  },
} as const;
export type ApiDangerousCve = XStatic<typeof dangerousCveSchema>;

const dangerousArtifactSchema = {
  type: "object",
  required: ["project_id", "repository_name", "digest", "critical_cnt", "high_cnt", "medium_cnt"],
  properties: {
    project_id: integer,
    repository_name: text,
    digest: text,
    critical_cnt: integer,
    high_cnt: integer,
    medium_cnt: integer,
    /** Only if any node reports its containers. */
    running: runningSchema,
  },
} as const;

export const securitySummarySchema = {
  type: "object",
  required: [
    "critical_cnt",
    "high_cnt",
    "medium_cnt",
    "low_cnt",
    "none_cnt",
    "unknown_cnt",
    "total_vuls",
    "fixable_cnt",
    "scanned_cnt",
    "total_artifact",
  ],
  properties: {
    critical_cnt: integer,
    high_cnt: integer,
    medium_cnt: integer,
    low_cnt: integer,
    /** Findings of the severities None and Negligible. */
    none_cnt: integer,
    unknown_cnt: integer,
    total_vuls: integer,
    fixable_cnt: integer,
    scanned_cnt: integer,
    /** Scanned images that the advisory feed does not cover. Harbor lacks this field. */
    not_covered_cnt: integer,
    /** With `running`, the running images that a repository has. Each platform counts. */
    total_artifact: integer,
    /** With `running`, the running images that no repository has. Nothing is known about them. */
    unknown_image_cnt: integer,
    dangerous_cves: { type: "array", items: dangerousCveSchema },
    dangerous_artifacts: { type: "array", items: dangerousArtifactSchema },
  },
} as const;
export type ApiSecuritySummary = XStatic<typeof securitySummarySchema>;

/** One vulnerability in one package of one image. */
export const vulnerabilityItemSchema = {
  type: "object",
  required: [
    "project_id",
    "repository_name",
    "digest",
    "cve_id",
    "severity",
    "status",
    "cvss_v3_score",
    "package",
    "version",
    "fixed_version",
    "desc",
    "links",
  ],
  properties: {
    project_id: integer,
    repository_name: text,
    digest: text,
    /** In `/security/affected`, for an image without a scan: the repository whose copy has the finding. */
    scanned_in: text,
    /** The tags of the image, and of the indexes that list it. */
    tags: texts,
    /** Only if any node reports its containers. */
    running: runningSchema,
    cve_id: text,
    severity: text,
    /** `fixed` if a fixed version exists, and otherwise `affected`. */
    status: text,
    /** 0 if the advisory has no score. */
    cvss_v3_score: { type: "number" },
    package: text,
    version: text,
    fixed_version: text,
    desc: text,
    links: texts,
  },
} as const;
export type ApiVulnerabilityItem = XStatic<typeof vulnerabilityItemSchema>;

/** One package in one image. */
const packageItemSchema = {
  type: "object",
  required: [
    "project_id",
    "repository_name",
    "digest",
    "tags",
    "package",
    "version",
    "type",
    "path",
    "uncertain",
  ],
  properties: {
    project_id: integer,
    repository_name: text,
    digest: text,
    /** The tags of the image, and of the indexes that list it. */
    tags: texts,
    /** Only if any node reports its containers. */
    running: runningSchema,
    package: text,
    version: text,
    /** The type in the package URL, such as `deb` or `maven`. */
    type: text,
    /** The file that lists the package. */
    path: text,
    /** True if the name or version was guessed, or the version cannot be compared with the range. */
    uncertain: { type: "boolean" },
  },
} as const;
export type ApiPackageItem = XStatic<typeof packageItemSchema>;

export const packageSearchSchema = {
  type: "object",
  required: ["items", "images"],
  properties: {
    items: { type: "array", items: packageItemSchema },
    /** The images that this page went through. Add the pages up for the whole search. */
    images: {
      type: "object",
      required: ["searched", "incomplete", "not_scanned", "external"],
      properties: {
        searched: integer,
        /** Those of the searched images that the scanner examined only in part. */
        incomplete: integer,
        /** Not searched, because they have no successful scan. */
        not_scanned: integer,
        /** Not searched, because an external scanner reports no list of packages. */
        external: integer,
      },
    },
  },
} as const;
export type ApiPackageSearch = XStatic<typeof packageSearchSchema>;

const patternText = { type: "string", maxLength: 255 } as const;

export const scanExportRequestSchema = {
  type: "object",
  properties: {
    job_name: { type: "string", maxLength: 255 },
    /** Exactly one project id, as in Harbor. */
    projects: { type: ["array", "null"], maxItems: 100, items: integer },
    /** An image is exported if it has any of these labels. */
    labels: { type: ["array", "null"], maxItems: 100, items: integer },
    /** These three are doublestar patterns. An empty one selects everything. */
    repositories: patternText,
    tags: patternText,
    cveIds: patternText,
  },
} as const;
export type ApiScanExportRequest = XStatic<typeof scanExportRequestSchema>;

export const scanExportJobSchema = {
  type: "object",
  required: ["id"],
  properties: { id: integer },
} as const;

export const scanExportSchema = {
  type: "object",
  required: ["id", "user_id", "user_name", "status", "status_text", "file_present"],
  properties: {
    id: integer,
    user_id: integer,
    user_name: text,
    status: text,
    status_text: text,
    trigger: text,
    start_time: time,
    end_time: time,
    file_present: { type: "boolean" },
  },
} as const;
export type ApiScanExport = XStatic<typeof scanExportSchema>;

export const scanExportListSchema = {
  type: "object",
  required: ["items"],
  properties: { items: { type: "array", items: scanExportSchema } },
} as const;

/** The value of the `X-Scan-Data-Type` header that an export request must have. */
export const scanExportDataType = "application/vnd.security.vulnerability.report; version=1.1";

// Software bills of materials (SBOMs).
//
// `POST …/artifacts/{reference}/scan` with `{"scan_type": "sbom"}` generates them, and so does a push
// to a project with `auto_sbom_generation`. An index gets them for each of its images. The built-in
// scanner always writes them, and needs no advisory feed for it.
//
// Each image gets two accessories, which count towards the quota and replace the previous two:
//
// - SPDX 2.3, with Harbor's artifact type `application/vnd.goharbor.harbor.sbom.v1` (accessory type
//   `sbom.harbor`);
// - CycloneDX 1.6, with the artifact type `application/vnd.cyclonedx+json`.
//
// `GET …/artifacts/{image}/sbom?format=spdx|cyclonedx` returns a document, as does Harbor's
// `GET …/artifacts/{accessory digest}/additions/sbom`. The referrers API lists both accessories.

import type { XStatic } from "typebox/schema";
import { time } from "./api.ts";

/** The first is the default. */
export const sbomFormats = ["spdx", "cyclonedx"] as const;
export type SbomFormat = (typeof sbomFormats)[number];

const text = { type: "string" } as const;

/** An artifact's `sbom_overview`, returned with `with_sbom_overview=true`. */
export const sbomOverviewSchema = {
  type: "object",
  required: ["report_id", "scan_status", "start_time", "duration"],
  properties: {
    /** `GET …/scan/{report_id}/log` returns the log of the job. */
    report_id: text,
    /** `Pending`, `Running`, `Success`, `Error` or `Stopped`. */
    scan_status: text,
    /** Not in Harbor: why the generation failed. */
    error: text,
    start_time: time,
    end_time: time,
    /** Seconds. */
    duration: { type: "integer" },
    /** The SPDX accessory of the last successful generation. Absent for an index. */
    sbom_digest: text,
    /** Not in Harbor: the CycloneDX accessory of the same generation. */
    cyclonedx_digest: text,
    scanner: {
      type: "object",
      required: ["name", "vendor", "version"],
      properties: { name: text, vendor: text, version: text },
    },
  },
} as const;
export type ApiSbomOverview = XStatic<typeof sbomOverviewSchema>;

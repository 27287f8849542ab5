// The types of scan records and reports, and the rules that summarize them. Records are stored as
// JSON, so their property names are stored names.

import type { Digest, Manifest } from "@sampan/oci/model";
import { mediaTypes } from "@sampan/oci/model";
import type { Gap } from "@sampan/scanner/coverage";
import type { Finding, InstalledPackage, Severity } from "@sampan/scanner/model";
import { severities } from "@sampan/scanner/model";
import { gapsOf, reasonsAt, type StoredGaps, storeGaps } from "./coverage/gaps.core.ts";

/** Harbor's job statuses. */
export type ScanStatus = "Pending" | "Running" | "Success" | "Error" | "Stopped";

export interface ScannerInfo {
  readonly name: string;
  readonly vendor: string;
  readonly version: string;
}

/** A finding of any scanner. An external one reports only a package's name and version. */
export interface ReportedFinding extends Omit<Finding, "package"> {
  readonly package: Pick<InstalledPackage, "name" | "version"> & Partial<InstalledPackage>;
}

/** A small layer can list 100,000 packages that each have thousands of advisories. */
export const findingsMax = 200_000;

/** An image with an open gap must not be shown as clean. */
export interface ScanSummary extends StoredGaps {
  readonly total: number;
  /** The number of findings that have a fixed version. */
  readonly fixable: number;
  /** The number of findings by severity. A severity without findings is absent. */
  readonly counts: Readonly<Partial<Record<Severity, number>>>;
}

/** The outcome of a successful scan. A re-match rewrites it. */
export interface ScanResult {
  readonly scanner: ScannerInfo;
  readonly summary: ScanSummary;
  /** The feed revision at which the summary was computed, or null for an external scanner. */
  readonly feedRevision: number | null;
  /** When the summary was computed, in ms since the epoch. */
  readonly generatedMs: number;
}

/** The scan state of an image, or of an index as the aggregate of its images. */
export interface Scan {
  /** Identifies the latest scan request. */
  readonly reportId: string;
  readonly status: ScanStatus;
  /** The error message if the status is `Error`, and otherwise empty. */
  readonly message: string;
  readonly startMs: number;
  readonly endMs: number | null;
  /**
   * The last successful scan, or null if there was none. It remains while the image is scanned
   * again, and if that scan fails. An index has a result only if all of its images have one.
   */
  readonly result: ScanResult | null;
  /** The runnable images of an index, or null for an image. */
  readonly children: readonly Digest[] | null;
}

export function isInProgress(status: ScanStatus): boolean {
  return status === "Pending" || status === "Running";
}

export function summarize(findings: readonly ReportedFinding[], gaps: readonly Gap[]): ScanSummary {
  const counts: Partial<Record<Severity, number>> = {};
  let fixable = 0;
  for (const { severity, fixedVersion } of findings) {
    counts[severity] = (counts[severity] ?? 0) + 1;
    if (fixedVersion !== null) fixable += 1;
  }
  return { total: findings.length, fixable, counts, ...storeGaps(gaps) };
}

/** Returns the highest severity. Without findings it is `None`, or `Unknown` if not covered. */
export function severityOf(summary: ScanSummary, nowMs: number): Severity {
  const { counts } = summary;
  const highest = severities.findLast((severity) => (counts[severity] ?? 0) > 0) ?? "None";
  return highest === "None" && reasonsAt(gapsOf(summary), nowMs).length > 0 ? "Unknown" : highest;
}

/** The layers of attestations and signatures, which are JSON documents and not file systems. */
const documentLayerTypes: ReadonlySet<string> = new Set([
  "application/vnd.in-toto+json",
  "application/vnd.dsse.envelope.v1+json",
  "application/vnd.dev.cosign.simplesigning.v1+json",
]);

export function isDocumentLayer(mediaType: string): boolean {
  return documentLayerTypes.has(mediaType);
}

export function isImageConfig(mediaType: string | null): boolean {
  return mediaType === mediaTypes.ociConfig || mediaType === mediaTypes.dockerConfig;
}

/**
 * Returns true if a container runtime could run the manifest. Only the config and the layers
 * decide: an annotation, a subject or an artifact type does not stop a runtime. For a model, ask
 * `ArtifactContent.runnableLayers` instead.
 */
export function isRunnableImage(manifest: Manifest): boolean {
  if (manifest.type !== "image" || !isImageConfig(manifest.config.mediaType)) return false;
  const { layers } = manifest;
  return layers.length === 0 || !layers.every(({ mediaType }) => isDocumentLayer(mediaType));
}

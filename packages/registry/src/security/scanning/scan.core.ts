// The rules that summarize the findings of a scan, and that decide what is scanned.

import type { Manifest } from "@sampan/oci/model";
import { mediaTypes } from "@sampan/oci/model";
import type { Gap } from "@sampan/scanner/coverage";
import type { Severity } from "@sampan/scanner/model";
import { severities } from "@sampan/scanner/model";
import type { ReportedFinding, ScanStatus, ScanSummary } from "../../content/index.ts";
import { gapsOf, reasonsAt, storeGaps } from "./coverage/gaps.core.ts";

/** A small layer can list 100,000 packages that each have thousands of advisories. */
export const findingsMax = 200_000;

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

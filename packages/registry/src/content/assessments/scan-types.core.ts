// The types of scan records. Records are stored as JSON, so their property names are stored names.

import type { Digest } from "@sampan/oci/model";
import type { StrictGap } from "@sampan/scanner/coverage";
import type { Finding, InstalledPackage, Severity } from "@sampan/scanner/model";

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
  /** Equal for images with the same packages. Absent for an external scanner, and up to release 0.6.0. */
  readonly inventoryHash?: string;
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

export interface StoredGaps {
  /** The reasons that deny a pull with or without strict coverage. Release 0.2.0 reads only these. */
  readonly notCovered: readonly string[];
  /** Absent if release 0.2.0 wrote the summary. */
  readonly strictGaps?: readonly StrictGap[];
}

/** A summary that counts a finding once even if several images have it. */
export interface MergedSummary {
  /** The `basisOf` the results that it was computed from. */
  readonly basis: string;
  readonly summary: ScanSummary;
}

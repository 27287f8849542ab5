// The interfaces between scanning and other features: the services that it provides (`Reports`,
// `Scans`) and the hooks that it calls (`SelectScanner`, `SbomScans`). registry.ts connects them.

import type { Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import type { Coverage } from "@sampan/scanner/coverage";
import type { Inventory } from "@sampan/scanner/model";
import type { CommitFailure, JobContext, ProjectName, Trigger } from "../../base/index.ts";
import type {
  ManifestOf,
  ReportedFinding,
  Scan,
  ScannerInfo,
  ScanResult,
} from "../../content/index.ts";

export interface Report extends Coverage {
  /** In no particular order. The objects are shared with a cache. */
  readonly findings: readonly ReportedFinding[];
  /** Null for the report of an external scanner. */
  readonly inventory: Inventory | null;
}

export type ImagePlatform = Readonly<Partial<Record<"os" | "architecture" | "variant", string>>>;

/** An image that has been scanned successfully. */
export interface ScannedImage extends ManifestOf {
  readonly scan: Scan & { readonly result: ScanResult };
}

export interface ScannedPage {
  /** Ordered by repository and digest. A page may be empty although more pages follow. */
  readonly images: readonly ScannedImage[];
  /** The `after` of the next page, or null if this is the last. */
  readonly next: ManifestOf | null;
}

export interface ScannedQuery {
  readonly project?: ProjectName;
  readonly after: ManifestOf | null;
  /** 1 to 1,000. */
  readonly limit: number;
}

/** Reads scan results. No method reads a layer. */
export interface Reports {
  /** Returns the scans in the order of `digests`, with null for a manifest never scanned. */
  scans(
    reader: Reader,
    repository: RepositoryName,
    digests: readonly Digest[],
  ): Promise<(Scan | null)[]>;
  /**
   * Returns the findings of an image against the current advisories. Returns null if the image has
   * no successful scan, and for an index: ask for each of its `Scan.children`.
   */
  report(reader: Reader, image: ManifestOf): Promise<Report | null>;
  /** Returns the platform in an image's config. A field is absent if it cannot be read. */
  platform(reader: Reader, image: ManifestOf): Promise<ImagePlatform>;
  /** Lists the images that have a result. Indexes are omitted, because their images are listed. */
  page(reader: Reader, query: ScannedQuery): Promise<ScannedPage>;
  /** Returns those of the manifests that are images with a result, in their order. */
  among(reader: Reader, manifests: readonly ManifestOf[]): Promise<ScannedImage[]>;
  /**
   * Returns the runnable images of a manifest: itself, or the descendants of an index that the
   * repository has. The list is empty for a chart, a signature or an attestation.
   */
  images(reader: Reader, manifest: ManifestOf): Promise<Digest[]>;
}

export interface ScanRequest extends ManifestOf {
  readonly trigger: Trigger;
  /** Who requested it; absent if the registry did. */
  readonly operator?: string | undefined;
}

export interface ScanRefusal {
  readonly code:
    | "manifest-unknown"
    | "not-scannable"
    | "scanner-unavailable"
    | "in-progress"
    | "no-scan";
  readonly message: string;
}

export type ScanOutcome = Result<null, ScanRefusal | CommitFailure>;

export interface Scans {
  /** Queues a scan of an image, or of each runnable image of an index. */
  start(request: ScanRequest, store?: Store): Promise<ScanOutcome>;
  /**
   * Returns the packages of a runnable image, and first indexes the layers that have no index.
   * Throws `ScanError` if the manifest is not such an image or a layer is invalid.
   */
  inventory(image: ManifestOf, signal: AbortSignal): Promise<Inventory>;
}

/** A scanner that is registered through Harbor's adapter protocol. */
export interface ExternalScanner {
  /** Runs in the scan job. If it throws, the scan fails with the error's message. */
  scan(
    image: ManifestOf & { readonly mediaType: string },
    context: JobContext,
    signal: AbortSignal,
  ): Promise<ExternalReport>;
}

export interface ExternalReport {
  readonly scanner: ScannerInfo;
  readonly findings: readonly ReportedFinding[];
}

/**
 * Returns the project's external scanner, or null if it uses the built-in one. Returns an error
 * message if the project cannot scan, for example because its scanner is disabled.
 */
export type SelectScanner = (
  reader: Reader,
  project: ProjectName,
) => Promise<Result<ExternalScanner | null, string>>;

/** Serves Harbor's scan operations for `scan_type: sbom`. */
export interface SbomScans {
  start(request: ScanRequest & { readonly actor: string }, store?: Store): Promise<ScanOutcome>;
  stop(request: ManifestOf & { readonly actor: string }, store?: Store): Promise<ScanOutcome>;
  /** Returns null if the manifest has no SBOM job with this report id. */
  log(reader: Reader, manifest: ManifestOf, reportId: string): Promise<string | null>;
}
